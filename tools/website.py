#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the folder for Sphinx: `docs/`, and pages from other folders.

Those pages are written for readers of the repository. So their links, and links to them, are changed for the site. A
link to a file that is not a page leads to the repository.
"""

from __future__ import annotations

import os
import posixpath
import re
import shutil
from pathlib import Path

#: Pages from outside `docs/`, by their path in the checkout.
BORROWED = {
    "CHANGELOG.md": "changelog.md",
    "CODE_OF_CONDUCT.md": "code-of-conduct.md",
    "CONTRIBUTING.md": "contributing.md",
    "SECURITY.md": "security-policy.md",
    "demo/README.md": "demo.md",
}

#: The README is for people who have not found the site yet. Links to it lead to the start page.
START = {"README.md": "index.md", "docs/index.md": "index.md"}

_LINK = re.compile(r"(?<!\\)(\]\()([^)\s]+)(\))")
#: Manual anchors, as in release notes, and links to them. Sphinx can give the same names to headings.
_ANCHOR = re.compile(r"(<a (?:id=\"|href=\"#))")

_FENCE = re.compile(r"^ *(```|~~~)")


def list_pages(root: Path) -> dict[str, str]:
    """Return the path of each page in the checkout, with its name in the site's folder."""
    names = {path.relative_to(root).as_posix(): path.name for path in sorted((root / "docs").rglob("*.md"))}
    names |= {name: page for name, page in BORROWED.items() if (root / name).is_file()}
    roles = sorted((root / "roles").glob("*/README.md"))
    return names | {path.relative_to(root).as_posix(): f"role-{path.parent.name}.md" for path in roles}


def write_pages(root: Path, target: Path, repository: str) -> None:
    """Write the new folder `target`. Links to other files lead to `repository`."""
    shutil.copytree(root / "docs", target, ignore=shutil.ignore_patterns("*.md"))
    pages = list_pages(root)
    for source, page in pages.items():
        text = (root / source).read_text(encoding="utf-8")
        (target / page).write_text(convert_links(text, source, pages, repository), encoding="utf-8")


#: The title of the module reference. antsibull-docs would use the collection's name.
REFERENCE = "Modules, roles and filters"


def trim_reference(reference: Path) -> None:
    """Remove what this site does not need from the module reference: tables of contents, which the theme shows anyway,
    and an empty index of environment variables. Rename its first page.
    """
    for page in reference.glob("*.rst"):
        text = page.read_text(encoding="utf-8")
        if "No environment variables have been defined." in text:
            page.unlink()
        else:
            text = re.sub(r"^\.\. contents::.*\n(?:   .*\n)*", "", text, flags=re.M)
            if page.name == "index.rst":
                text = re.sub(r"^.+\n=+$", f"{REFERENCE}\n{'=' * len(REFERENCE)}", text, count=1, flags=re.M)
            page.write_text(text, encoding="utf-8")


def convert_links(text: str, source: str, pages: dict[str, str], repository: str) -> str:
    """Convert the relative links of a page for the site. Code blocks stay unchanged."""
    lines, fence = [], ""
    for line in text.split("\n"):
        if mark := _FENCE.match(line):
            fence = "" if fence == mark.group(1) else fence or mark.group(1)
        elif not fence:
            line = _LINK.sub(lambda match: match[1] + _convert(match[2], source, pages, repository) + match[3], line)
            line = _ANCHOR.sub(r"\1at-", line)
        lines.append(line)
    return "\n".join(lines)


def _convert(link: str, source: str, pages: dict[str, str], repository: str) -> str:
    path, hash_mark, anchor = link.partition("#")
    if not path or re.match(r"[a-z]+:", path):
        return link
    target = posixpath.normpath(posixpath.join(os.path.dirname(source), path))
    if page := {**pages, **START}.get(target):
        return page + hash_mark + anchor
    # Sphinx copies files beside the pages, and knows the pages that it generates.
    if target.startswith("docs/"):
        return target.removeprefix("docs/") + hash_mark + anchor
    return f"{repository}/blob/main/{target}{hash_mark}{anchor}"
