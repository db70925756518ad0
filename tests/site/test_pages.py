# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the built documentation in a browser: everything is one click away and readable on phones and large screens."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from links import Page

from tests.support.browser import Chromium, Tab

#: The widths of a small phone, a tablet and a typical desktop.
NARROW, MIDDLE, WIDE, HEIGHT = 360, 768, 1600, 800

#: Each audience, with its starting page.
FIRST_PAGES = {
    "a newcomer": "get-started.html",
    "an administrator of AWX": "awx.html",
    "a DBA": "what-changes.html",
    "a contributor": "contributing.html",
}

#: Returns the horizontal overflow and the widest element, ignoring scrolling containers.
OVERFLOW = """
(() => {
  const over = document.documentElement.scrollWidth - window.innerWidth;
  if (over <= 0) return '';
  const scrolls = e => { for (; e; e = e.parentElement) if (/auto|scroll|hidden/.test(getComputedStyle(e).overflowX)) return true; };
  const out = [...document.querySelectorAll('body *')].filter(e => e.getBoundingClientRect().right > window.innerWidth && !scrolls(e));
  return `${over} px: ` + out.slice(-3).map(e => e.outerHTML.slice(0, 120)).join(' ... ');
})()
"""

#: Finds text with less contrast than WCAG requires for large text (3:1).
PALE = """
(() => {
  const parse = c => c.match(/[\\d.]+/g).map(Number);
  const light = c => { const [r, g, b] = c.map(v => (v /= 255) <= .03928 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4);
                       return .2126 * r + .7152 * g + .0722 * b; };
  const behind = e => { for (; e; e = e.parentElement) { const c = parse(getComputedStyle(e).backgroundColor);
                        if (c.length < 4 || c[3] > .9) return c.slice(0, 3); } return [255, 255, 255]; };
  const found = new Set();
  for (const e of document.querySelectorAll('article p, article li, article td, article th, article code, article pre span, article a')) {
    if (![...e.childNodes].some(n => n.nodeType == 3 && n.textContent.trim()) || !e.offsetParent) continue;
    const [a, b] = [light(parse(getComputedStyle(e).color).slice(0, 3)), light(behind(e))];
    const ratio = (Math.max(a, b) + .05) / (Math.min(a, b) + .05);
    if (ratio < 3) found.add(`${ratio.toFixed(1)}: ${e.outerHTML.slice(0, 100)}`);
  }
  return [...found].slice(0, 5);
})()
"""


def _find_problems(tab: Tab) -> list[str]:
    """Return console messages and requests to remote hosts."""
    urls = [url for url in tab.list_requests() if not url.startswith(("file:", "data:", "about:", "blob:"))]
    return [*tab.read_console(), *(f"asks for {url}" for url in urls)]


def _list_pages(site: Path) -> list[Path]:
    pages = sorted(site.rglob("*.html"))
    assert len(pages) > 20
    return pages


@pytest.mark.parametrize(("reader", "page"), FIRST_PAGES.items())
def test_every_reader_finds_a_link(site: Path, reader: str, page: str) -> None:
    text = (site / "index.html").read_text(encoding="utf-8")
    article = text[text.index("<article") : text.index("</article>")]
    assert page in Page(article).links, f"the start page has no link for {reader}"


def test_theme_reports_no_errors(site: Path) -> None:
    """The theme writes errors onto the page instead of failing."""
    assert [page.name for page in _list_pages(site) if "ERROR: " in page.read_text(encoding="utf-8")] == []


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("width", [NARROW, WIDE])
@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_pages_are_readable(site: Path, chromium: Chromium, width: int, dark: bool) -> None:
    problems = []
    tab = Tab(chromium, site / "index.html", width=width, height=HEIGHT, dark=dark, scrollbars=False)
    for page in _list_pages(site):
        tab.visit(page)
        name = page.relative_to(site)
        problems += [f"{name}: {problem}" for problem in _find_problems(tab)]
        if over := tab.evaluate(OVERFLOW):
            problems.append(f"{name}: wider than the window by {over}")
        problems += [f"{name}: pale text {pale}" for pale in tab.evaluate(PALE)]
    assert not problems, "\n".join(problems)


#: Names in the first column of a table that are broken across lines.
BROKEN = """
[...document.querySelectorAll("article table:not(.ansible-option-table) td:first-child code")]
  .filter((item) => item.getClientRects().length > 1).slice(0, 5).map((item) => item.textContent)
"""


@pytest.mark.parametrize("width", [NARROW, MIDDLE, WIDE])
def test_names_in_tables_do_not_break(site: Path, chromium: Chromium, width: int) -> None:
    tab = Tab(chromium, site / "index.html", width=width, height=HEIGHT, scrollbars=False)
    for name in ("manifest", "architecture", "messages", "what-changes", "skipped-changes"):
        tab.visit(site / f"{name}.html")
        assert tab.evaluate(BROKEN) == [], name
        assert tab.evaluate(OVERFLOW) == "", name


def test_page_titles_differ(site: Path) -> None:
    titles: dict[str, Path] = {}
    for page in _list_pages(site):
        title = re.findall(r"<title>(.*?)</title>", page.read_text(encoding="utf-8"), re.S)[0]
        assert "Pg_Access" not in title
        assert titles.setdefault(title, page) == page
    start = (site / "index.html").read_text(encoding="utf-8")
    assert "Modules, roles and filters" in start and "Pg_Access" not in start


@pytest.mark.parametrize(
    ("words", "page"), [("additive", "what-changes.html"), ("max_locks_per_transaction", "messages.html")]
)
def test_search_works_without_a_server(site: Path, chromium: Chromium, words: str, page: str) -> None:
    tab = Tab(chromium, site / "index.html", width=WIDE, height=HEIGHT, scrollbars=False)
    # The theme's search form sends the same request.
    tab.call("Page.navigate", url=f"{(site / 'search.html').as_uri()}?q={words}")
    links = "[...document.querySelectorAll('#search-results .search a')].map((item) => item.getAttribute('href').split('?')[0])"
    for _attempt in range(50):
        if page in (results := tab.evaluate(links)):
            break
        tab.evaluate("new Promise((done) => setTimeout(done, 200))")
    assert page in results
    assert [url for url in tab.list_requests() if not url.startswith(("file:", "data:"))] == []


def test_theme_can_be_switched(site: Path, chromium: Chromium) -> None:
    tab = Tab(chromium, site / "index.html", width=WIDE, height=HEIGHT, scrollbars=False)
    colour = "getComputedStyle(document.body).backgroundColor"
    before = tab.evaluate(colour)
    seen = set()
    for _attempt in range(3):
        tab.evaluate("[...document.querySelectorAll('.theme-toggle')].find(e => e.offsetParent).click()")
        seen.add(tab.evaluate(colour))
    assert len(seen | {before}) == 2


def test_menu_opens_on_a_phone(site: Path, chromium: Chromium) -> None:
    tab = Tab(chromium, site / "index.html", width=NARROW, height=HEIGHT, scrollbars=False)
    left = "document.querySelector('.sidebar-drawer').getBoundingClientRect().left"
    assert tab.evaluate(left) < 0
    tab.evaluate("document.querySelector('label.nav-overlay-icon').click()")
    tab.evaluate("new Promise(done => setTimeout(done, 600))")
    assert tab.evaluate(left) == 0


def test_problems_are_found(chromium: Chromium, tmp_path: Path) -> None:
    """Run the checks above on a page with all these problems."""
    page = tmp_path / "bad.html"
    page.write_text(
        "<!doctype html><script>fail()</script><img src='http://127.0.0.1:9/x.png'><article style='width: 500px'>"
        "<p style='color: #ccc; background: #fff'>pale</p></article>",
        encoding="utf-8",
    )
    tab = Tab(chromium, page, width=NARROW, height=HEIGHT, scrollbars=False)
    trouble = "\n".join(_find_problems(tab))
    assert "fail is not defined" in trouble and "asks for http://127.0.0.1:9/x.png" in trouble
    assert "px" in tab.evaluate(OVERFLOW)
    assert len(tab.evaluate(PALE)) == 1
