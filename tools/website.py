# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Assemble the source directory for Sphinx from `docs/` and the Markdown pages elsewhere in the checkout.

The pages are written to be read in the repository, so their links are converted for the site. A link to a file that is
not a page points to the repository. The pages that Ansible Galaxy shows are converted too, to link to the site.
"""

from __future__ import annotations

import posixpath
import re
import shutil
from collections.abc import Callable
from pathlib import Path

#: Pages from outside `docs/`: their paths in the checkout, and their names on the site.
_EXTERNAL_PAGES = {
    "CHANGELOG.md": "changelog.md",
    "CODE_OF_CONDUCT.md": "code-of-conduct.md",
    "CONTRIBUTING.md": "contributing.md",
    "SECURITY.md": "security-policy.md",
    "demo/README.md": "demo.md",
}

#: The README is not part of the site, so links to it lead to the start page.
_START_PAGES = {"README.md": "index.md", "docs/index.md": "index.md"}

#: The title of the module reference, which antsibull-docs would name after the collection.
_REFERENCE_TITLE = "Modules, roles and filters"

_LINK = re.compile(r"(?<!\\)\]\(([^)\s]+)\)")
_FENCE = re.compile(r"^ *(```|~~~)")

#: Explicit anchors, as in the changelog, and links to them. They get a prefix, because Sphinx can generate the same
#: names for headings.
_ANCHOR = re.compile(r"(<a (?:id=\"|href=\"#))")


def list_pages(root: Path) -> dict[str, str]:
    """Return the name of each page on the site, by its path in the checkout."""
    pages = {}
    for path in sorted((root / "docs").rglob("*.md")):
        pages[path.relative_to(root).as_posix()] = path.name
    for source, name in _EXTERNAL_PAGES.items():
        if (root / source).is_file():
            pages[source] = name
    for path in sorted((root / "roles").glob("*/README.md")):
        pages[path.relative_to(root).as_posix()] = f"role-{path.parent.name}.md"
    names = list(pages.values())
    if clashes := [source for source, name in pages.items() if names.count(name) > 1]:
        raise ValueError(f"pages would have the same name on the site: {', '.join(clashes)}")
    return pages


def read_url(root: Path, key: str) -> str:
    """Return one of the URLs in `galaxy.yml`, without a final slash."""
    galaxy = (root / "galaxy.yml").read_text(encoding="utf-8")
    (url,) = re.findall(rf"^{key}: (\S+)$", galaxy, re.MULTILINE)
    return str(url).rstrip("/")


def locate_on_site(root: Path, link: str) -> str:
    """Return the URL of a page or image on the published site, given a link to it in Sphinx's source directory."""
    path, separator, anchor = link.partition("#")
    if path.endswith(".png"):
        path = f"_images/{posixpath.basename(path)}"
    elif path.endswith((".md", ".rst")):
        path = f"{posixpath.splitext(path)[0]}.html"
    return f"{read_url(root, 'documentation')}/{path}{separator}{anchor}"


def convert_for_galaxy(root: Path) -> list[Path]:
    """Make the links absolute in the pages that Galaxy shows, where a relative one leads nowhere.

    Args:
        root: A copy of the checkout, whose files are changed.

    Returns:
        The converted files.
    """
    pages = list_pages(root)
    repository = read_url(root, "repository")
    paths = [root / "README.md", *root.glob("docs/*.md"), *root.glob("roles/*/README.md")]
    for path in paths:
        source = path.relative_to(root).as_posix()
        text = convert_links(path.read_text(encoding="utf-8"), source, pages, repository)
        text = _replace_links(text, lambda link: locate_on_site(root, link))
        path.write_text(text, encoding="utf-8")
    return paths


def write_pages(root: Path, destination: Path) -> None:
    """Create Sphinx's source directory, which must not exist yet, from the checkout in `root`."""
    shutil.copytree(root / "docs", destination, ignore=shutil.ignore_patterns("*.md"))
    repository = read_url(root, "repository")
    pages = list_pages(root)
    for source, name in pages.items():
        text = (root / source).read_text(encoding="utf-8")
        (destination / name).write_text(convert_links(text, source, pages, repository), encoding="utf-8")


def trim_reference(reference: Path) -> None:
    """Adapt the output of antsibull-docs to the site.

    This removes the tables of contents, which the theme already shows, and the empty index of environment variables,
    and replaces the title.
    """
    for page in reference.glob("*.rst"):
        text = page.read_text(encoding="utf-8")
        if "No environment variables have been defined." in text:
            page.unlink()
            continue
        text = re.sub(r"^\.\. contents::.*\n(?:   .*\n)*", "", text, flags=re.MULTILINE)
        if page.name == "index.rst":
            heading = f"{_REFERENCE_TITLE}\n{'=' * len(_REFERENCE_TITLE)}"
            text = re.sub(r"^.+\n=+$", heading, text, count=1, flags=re.MULTILINE)
        page.write_text(text, encoding="utf-8")


def convert_links(text: str, source: str, pages: dict[str, str], repository: str) -> str:
    """Convert the relative links of a page for the site, except in code blocks.

    Args:
        text: The page, in Markdown.
        source: Its path in the checkout.
        pages: The result of `list_pages`.
        repository: The URL of the repository.
    """
    text = _ANCHOR.sub(r"\1at-", text)
    return _replace_links(text, lambda link: _convert_link(link, source, pages, repository))


def _replace_links(text: str, convert: Callable[[str], str]) -> str:
    """Apply a function to each relative link to another file, except in code blocks."""

    def replace_link(link: re.Match[str]) -> str:
        if re.match(r"#|[a-z]+:", link[1]):
            return link[0]
        return f"]({convert(link[1])})"

    lines = []
    open_fence = None
    for line in text.split("\n"):
        fence = _FENCE.match(line)
        if fence and open_fence is None:
            open_fence = fence[1]
        elif fence and fence[1] == open_fence:
            open_fence = None
        elif open_fence is None:
            line = _LINK.sub(replace_link, line)
        lines.append(line)
    return "\n".join(lines)


def _convert_link(link: str, source: str, pages: dict[str, str], repository: str) -> str:
    path = link.partition("#")[0]
    fragment = link.removeprefix(path)
    target = posixpath.normpath(posixpath.join(posixpath.dirname(source), path))
    page = _START_PAGES.get(target) or pages.get(target)
    if page:
        return page + fragment
    # Sphinx copies the other files in docs/, and generates the reference there.
    if target.startswith("docs/"):
        return target.removeprefix("docs/") + fragment
    return f"{repository}/blob/main/{target}{fragment}"
