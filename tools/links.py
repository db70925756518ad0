#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the links in all Markdown files of the checkout, and in the built documentation. Nothing is downloaded.

As a script, it prints the problems of the checkout, and of a folder with HTML if one is given.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

import tree
from layout import ROOT

_FENCE = re.compile(r"^ *(```+|~~~+)")
_INLINE = re.compile(r"\]\(<?([^)\s>]+)>?(?:\s+\"[^\"]*\")?\)")
_DEFINITION = re.compile(r"^ {0,3}\[[^\]]+\]:\s*<?(\S+?)>?(?:\s|$)")
_HEADING = re.compile(r"^ {0,3}#{1,6}\s+(.*?)\s*#*\s*$")
_CODE = re.compile(r"(`+)(.+?)\1")

#: Attributes with addresses that a browser loads together with the page.
_LOADED = {("img", "src"), ("script", "src"), ("iframe", "src"), ("source", "src"), ("object", "data"), ("use", "href")}


# ---- Markdown ------------------------------------------------------------------------------------------------------


def _list_prose(text: str) -> Iterator[tuple[int, str]]:
    """Return the lines outside of code blocks, with their numbers."""
    fence = ""
    for number, line in enumerate(text.split("\n"), 1):
        mark = _FENCE.match(line)
        if mark and not fence:
            fence = mark[1]
        elif mark and mark[1].startswith(fence) and line.strip() == mark[1]:
            fence = ""
        elif not fence:
            yield number, line


def find_anchors(text: str) -> set[str]:
    """Return the anchors of a page: its headings, as code forges and MyST name them, and manual ones."""
    anchors: set[str] = set()
    for _number, line in _list_prose(text):
        if heading := _HEADING.match(line):
            title = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading[1])
            slug = re.sub(r"[^\w\- ]", "", title.strip().lower()).replace(" ", "-")
            name, count = slug, 0
            while name in anchors:
                count += 1
                name = f"{slug}-{count}"
            anchors.add(name)
        anchors.update(re.findall(r'<a (?:id|name)="([^"]+)"', line))
    return anchors


def find_markdown_problems(files: Iterable[str], root: Path, generated: Iterable[str] = ()) -> list[str]:
    """Return links in the Markdown files among `files` (paths in `root`) that lead to no file, folder or heading.

    `generated` contains prefixes of paths that only the build creates.
    """
    known = set(files)
    folders = {parent.as_posix() for name in known for parent in Path(name).parents}
    texts = {name: (root / name).read_text(encoding="utf-8") for name in sorted(known) if name.endswith(".md")}
    headings = {name: find_anchors(text) for name, text in texts.items()}
    problems = []
    for name, text in texts.items():
        for number, line in _list_prose(text):
            plain = _CODE.sub("", line)
            definition = _DEFINITION.match(plain)
            for link in [*_INLINE.findall(plain), *([definition[1]] if definition else [])]:
                target, _mark, anchor = link.partition("#")
                if re.match(r"[a-z][a-z0-9+.-]*:", target):
                    continue
                path = _join_paths(name, target) if target else name
                if path is None:
                    problems.append(f"{name}:{number}: {link}: leads out of the checkout")
                elif path.startswith(tuple(generated)):
                    continue
                elif path not in known and path not in folders:
                    problems.append(f"{name}:{number}: {link}: there is no {path}")
                elif anchor and path in headings and unquote(anchor) not in headings[path]:
                    problems.append(f"{name}:{number}: {link}: {path} has no such heading")
    return problems


def _join_paths(source: str, target: str) -> str | None:
    parts = list(Path(source).parent.parts)
    for part in unquote(target).split("/"):
        if part == "..":
            if not parts:
                return None
            parts.pop()
        elif part not in ("", "."):
            parts.append(part)
    return "/".join(parts) or "."


# ---- HTML ----------------------------------------------------------------------------------------------------------


class Page(HTMLParser):
    """Collects the ids of an HTML page, its links, and what it loads."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.ids: set[str] = set()
        self.doubled: list[str] = []
        self.links: list[str] = []
        self.loaded: list[str] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        if name := attributes.get("id"):
            if name in self.ids:
                self.doubled.append(name)
            self.ids.add(name)
        if tag == "a" and attributes.get("name"):
            self.ids.add(attributes["name"])
        if tag in ("a", "area") and "href" in attributes:
            self.links.append(attributes["href"])
        # Other <link> elements only describe the page, such as its successor.
        loading = {"stylesheet", "icon", "preload", "modulepreload"}
        if tag == "link" and loading & set(attributes.get("rel", "").split()):
            self.loaded.append(attributes.get("href", ""))
        self.loaded += [attributes[name] for kind, name in _LOADED if kind == tag and attributes.get(name)]


def read_site(folder: Path) -> dict[str, Page]:
    """Return the pages of a built site by path."""
    paths = sorted(folder.rglob("*.html"))
    return {path.relative_to(folder).as_posix(): Page(path.read_text(encoding="utf-8")) for path in paths}


def find_html_problems(folder: Path, start: str = "index.html", apart: Iterable[str] = ("search.html",)) -> list[str]:
    """Return broken links of a built site, files that it loads from other hosts, and pages without any link to them.

    The pages in `apart` need no link, such as that of the search.
    """
    pages = read_site(folder)
    problems, targets = [], {name: set[str]() for name in pages}
    for name, page in pages.items():
        problems += [f"{name}: the id {doubled} is there twice" for doubled in page.doubled]
        for link in [*page.links, *page.loaded]:
            parts = urlsplit(link)
            if parts.scheme or parts.netloc:
                if link in page.loaded and parts.scheme != "data":
                    problems.append(f"{name}: loads {link}")
                continue
            path = _join_paths(name, parts.path) if parts.path else name
            if path is None or not (folder / path).is_file():
                problems.append(f"{name}: {link}: there is no such file")
            elif path in pages:
                targets[name].add(path)
                # `#` alone leads to the top of the page.
                if parts.fragment and link not in page.loaded and unquote(parts.fragment) not in pages[path].ids:
                    problems.append(f"{name}: {link}: {path} has no such anchor")
    for style in sorted(folder.rglob("*.css")):
        for address in re.findall(r"url\(\s*[\"']?((?:https?:)?//[^)\"']+)", style.read_text(encoding="utf-8")):
            problems.append(f"{style.relative_to(folder)}: loads {address}")
    reached = _find_reachable(start, targets)
    problems += [f"{name}: no page links to it" for name in sorted(set(pages) - reached - set(apart))]
    return problems


def _find_reachable(start: str, targets: dict[str, set[str]]) -> set[str]:
    """Return the pages that a reader can reach from the start page."""
    reached, waiting = {start}, [start]
    while waiting:
        fresh = targets.get(waiting.pop(), set()) - reached
        reached |= fresh
        waiting += fresh
    return reached


def main() -> int:
    # The build generates the reference. Links to it are checked in the HTML.
    problems = find_markdown_problems(tree.list_files(), ROOT, generated=["docs/reference/"])
    for folder in sys.argv[1:]:
        problems += find_html_problems(Path(folder))
    print("\n".join(problems) or "all links lead somewhere")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
