# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check all links in Markdown files and in the built documentation, and the checker itself."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import tree
import website
from links import Page, find_anchors, find_html_problems, find_markdown_problems

CHECKOUT = Path(__file__).resolve().parents[2]


def test_markdown_links() -> None:
    files = tree.list_files()
    assert "README.md" in files
    assert find_markdown_problems(files, CHECKOUT, generated=["docs/modules/"]) == []


def test_site_links(site: Path) -> None:
    assert find_html_problems(site) == []


def test_links_from_galaxy_lead_to_the_site(site: Path) -> None:
    collection = tree.refresh("galaxy-links")
    converted = website.convert_for_galaxy(collection)
    address = re.escape(website.read_url(CHECKOUT, "documentation"))
    linking = set()
    for source in (*converted, collection / "docs/docsite/links.yml", *collection.glob("plugins/modules/*.py")):
        for path, anchor in re.findall(rf"{address}/([^\s)#]+)#?([^\s)]*)", source.read_text(encoding="utf-8")):
            assert (site / path).is_file(), f"{source.name}: {path}"
            assert not anchor or anchor in Page((site / path).read_text(encoding="utf-8")).ids, f"{path}#{anchor}"
            linking.add(source.name)
    assert linking >= {"README.md", "index.md", "links.yml", "pg_role_reconcile.py"}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[x](nowhere.md)", "there is no docs/nowhere.md"),
        ("[x](other.md#nothing)", "docs/other.md has no such heading"),
        ("[x](#nothing)", "docs/page.md has no such heading"),
        ("[x](../../out.md)", "leads out of the checkout"),
        ("![x](picture.svg)", "there is no docs/picture.svg"),
        ("[x]: nowhere.md", "there is no docs/nowhere.md"),
    ],
)
def test_broken_links_are_reported(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.md").write_text(f"# Page\n\n{text}\n", encoding="utf-8")
    (tmp_path / "docs/other.md").write_text("# Other\n", encoding="utf-8")
    (problem,) = find_markdown_problems(["docs/page.md", "docs/other.md"], tmp_path)
    assert problem.startswith("docs/page.md:3: ") and problem.endswith(message)


def test_other_links_are_ignored(tmp_path: Path) -> None:
    text = "# A `b` c, d\n\n[x](#a-b-c-d) [x](https://example.com/#x) `[x](y.md)` [x](made/z.md)\n\n```text\n[x](y.md)\n```\n"
    (tmp_path / "page.md").write_text(text, encoding="utf-8")
    assert find_markdown_problems(["page.md"], tmp_path, generated=["made/"]) == []


def test_headings_get_github_style_anchors() -> None:
    text = "# One `two`: [three](x.md)\n\n## Twice\n\n## Twice\n\n```sh\n# no heading\n```\n"
    assert find_anchors(text) == {"one-two-three", "twice", "twice-1"}


def test_site_problems_are_reported(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text(
        "<a href='a.html#gone'>x</a><a href='b.html'>x</a><p id='i'><p id='i'><img src='https://example.com/i.png'>"
        "<link rel='stylesheet' href='s.css'>",
        encoding="utf-8",
    )
    (tmp_path / "a.html").write_text("<p id='here'>", encoding="utf-8")
    (tmp_path / "alone.html").write_text("<p>", encoding="utf-8")
    (tmp_path / "s.css").write_text("@font-face { src: url(https://example.com/f.woff) }", encoding="utf-8")
    assert find_html_problems(tmp_path) == [
        "index.html: the id i is there twice",
        "index.html: a.html#gone: a.html has no such anchor",
        "index.html: b.html: there is no such file",
        "index.html: loads https://example.com/i.png",
        "s.css: loads https://example.com/f.woff",
        "alone.html: no page links to it",
    ]


@pytest.mark.parametrize(
    ("source", "link", "wanted"),
    [
        ("docs/a.md", "b.md#c", "b.md#c"),
        ("docs/a.md", "../CONTRIBUTING.md", "contributing.md"),
        ("docs/a.md", "../README.md#requirements", "index.md#requirements"),
        ("docs/a.md", "../roles/reconcile/README.md", "role-reconcile.md"),
        ("docs/a.md", "picture.svg", "picture.svg"),
        ("CONTRIBUTING.md", "docs/b.md#c", "b.md#c"),
        ("CONTRIBUTING.md", "https://example.com/docs/b.md", "https://example.com/docs/b.md"),
        ("CONTRIBUTING.md", "#here", "#here"),
        ("demo/README.md", "site.yml", "https://forge.example.com/x/blob/main/demo/site.yml"),
    ],
)
def test_links_fit_the_site(source: str, link: str, wanted: str) -> None:
    pages = {
        "docs/b.md": "b.md",
        "CONTRIBUTING.md": "contributing.md",
        "roles/reconcile/README.md": "role-reconcile.md",
    }
    text = f"[x]({link})\n```text\n[x]({link})\n```\n"
    converted = website.convert_links(text, source, pages, "https://forge.example.com/x")
    assert converted == f"[x]({wanted})\n```text\n[x]({link})\n```\n"


def test_manual_anchors_do_not_collide_with_headings() -> None:
    text = website.convert_links('<a href="#x">x</a>\n<a id="x"></a>\n## X\n', "CHANGELOG.md", {}, "")
    assert text == '<a href="#at-x">x</a>\n<a id="at-x"></a>\n## X\n'
