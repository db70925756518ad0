# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the HTML report at every width, in light and dark mode, by keyboard, without scripts and in print.

If ``SCREENSHOTS`` names a directory, the tests save screenshots there.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from tests.support.browser import Chromium, Tab
from tests.support.report_page import expand, read_answer, read_text, search
from tests.support.unit import reports

NARROW, MIDDLE, WIDE = 360, 768, 1600

#: Finds text with less contrast than WCAG AA requires: 4.5:1, or 3:1 for large text.
CONTRAST = """
(() => {
  const parse = (text) => (text.match(/[\\d.]+/g) || []).map(Number);
  const light = (rgb) => {
    const [r, g, b] = rgb.slice(0, 3).map((v) => v / 255).map((v) => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const behind = (element) => {
    for (let at = element; at; at = at.parentElement) {
      if (at.tagName === "rect") continue;
      const rgb = parse(getComputedStyle(at).backgroundColor);
      if (rgb.length && (rgb.length < 4 || rgb[3] > 0.99)) return rgb;
    }
    return parse(getComputedStyle(document.documentElement).backgroundColor);
  };
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const poor = new Set();
  let looked = 0;
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement;
    if (!walker.currentNode.data.trim() || !element.checkVisibility() || ["SCRIPT", "STYLE"].includes(element.tagName)) continue;
    const style = getComputedStyle(element);
    const svg = element.namespaceURI.endsWith("svg");
    if (svg && element.tagName !== "text") continue;
    const box = svg ? element.parentElement.querySelector("rect") : null;
    const ground = box ? parse(getComputedStyle(box).fill) : behind(element);
    const [a, b] = [light(parse(svg ? style.fill : style.color)), light(ground)].sort((x, y) => y - x);
    const size = parseFloat(style.fontSize);
    const enough = size >= 24 || (size >= 18.66 && style.fontWeight >= 700) ? 3 : 4.5;
    looked += 1;
    if ((a + 0.05) / (b + 0.05) >= enough) continue;
    poor.add(`${element.tagName}.${element.className.baseVal ?? element.className}: ${walker.currentNode.data.slice(0, 30)}`);
  }
  return {looked, poor: [...poor]};
})()
"""

OPEN_ALL = "document.querySelectorAll('details').forEach((item) => { item.open = true; }); 1"

#: Finds elements that are wider than the viewport and not inside a scrolling container.
TOO_WIDE = """
[...document.querySelectorAll('body *')].filter((item) =>
  item.checkVisibility() && !item.closest('.scroll') && !item.matches('.skip')
  && item.getBoundingClientRect().right > document.documentElement.clientWidth + 0.5
).slice(0, 5).map((item) => item.outerHTML.slice(0, 120))
"""


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
@pytest.mark.parametrize("width", [NARROW, MIDDLE, WIDE])
@pytest.mark.parametrize("name", ["shop", "hostile"])
def test_report_fits_and_is_readable(
    chromium: Chromium, pages: dict[str, Path], name: str, width: int, dark: bool
) -> None:
    tab = Tab(chromium, pages[name], width=width, dark=dark, touch=width == NARROW)
    assert search(tab, "sales.invoices" if name == "shop" else f"{reports.MARKUP}.{reports.MARKUP}")
    _save_screenshot(tab, f"{name}-{width}-{'dark' if dark else 'light'}")
    for _state in range(2):
        assert (
            tab.evaluate("document.documentElement.scrollWidth")
            == tab.evaluate("document.documentElement.clientWidth")
            == width
        )
        assert tab.evaluate(TOO_WIDE) == []
        tab.evaluate(OPEN_ALL)
    read = tab.evaluate(CONTRAST)
    assert read["looked"] > 100 and read["poor"] == []
    background = tab.evaluate("getComputedStyle(document.body).backgroundColor")
    assert background == ("rgb(15, 19, 24)" if dark else "rgb(255, 255, 255)")
    assert tab.read_console() == []
    assert tab.list_requests() == [pages[name].as_uri()]


def _save_screenshot(tab: Tab, name: str) -> None:
    directory = os.environ.get("SCREENSHOTS")
    if directory:
        tab.save_screenshot(Path(directory) / f"{name}.png")


def test_hostile_names_cannot_run_scripts_or_send_requests(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["hostile"])
    assert tab.evaluate("[...document.scripts].map((item) => item.type)") == ["application/json", ""]
    assert tab.evaluate("document.querySelector('h1 bdi').textContent") == "<script>alert(1)</script>"
    # Even injected code could not run or send requests.
    assert tab.evaluate("fetch('https://example.com/').then(() => 'sent', () => 'refused')") == "refused"
    added = "const it = document.createElement('script'); it.textContent = 'window.ran = 1'; document.body.append(it)"
    assert tab.evaluate(f"(() => {{ {added}; return window.ran === undefined; }})()") is True
    assert not [url for url in tab.list_requests() if not url.startswith("file:")]


def test_search_for_a_table_says_who_can_read_it_and_why(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    rows = search(tab, "Invoices")
    assert read_text(tab, "#answer h3") == "Table sales.invoices"
    verdict = (
        "4 logins can read it, and 3 can write to it. After the plan, 5 logins can read it, and 4 can write to it."
    )
    assert read_text(tab, ".verdict") == verdict
    (anna,) = [row for row in rows if row.subject == "anna"]
    assert anna.access == "ReadWrite+ will gain SELECT, INSERT, UPDATE, DELETE"
    assert anna.why.startswith("Member of sales_team \u2192 sales_editor") and "profiles.editor.grants[1]" in anna.why
    assert anna.until == "No expiry"
    sources = {(row.subject, row.why.partition(" Membership")[0].partition(" Grant:")[0]) for row in rows}
    assert sources >= {
        ("dashboard", "Member of pg_read_all_data, a predefined role"),
        ("intern_2019", "Member of shop_owner, which owns it"),
        ("pgloader_pg", "Granted directly"),
        ("postgres", "Is a superuser"),
    }
    assert "carla" not in {row.subject for row in rows}
    assert tab.read_console() == []


def test_links_lead_from_a_match_to_a_table_to_a_login(chromium: Chromium, pages: dict[str, Path]) -> None:
    def click(scope: str, text: str) -> None:
        link = f"[...document.querySelectorAll('{scope} a')].find((item) => item.textContent.startsWith('{text}'))"
        changed = "addEventListener('hashchange', () => done(), {once: true})"
        tab.evaluate(f"new Promise((done) => {{ {changed}; {link}.click(); }})")

    tab = Tab(chromium, pages["shop"])
    assert search(tab, "inventory.") == [] and read_text(tab, "#match-count") == "3 results"
    click("#matches", "inventory.stock")
    assert read_text(tab, "#answer h3") == "Table inventory.stock"
    click("#answer", "ben")
    assert read_text(tab, "#answer h3") == "Login ben"
    writes = [row for row in read_answer(tab) if "inventory.stock" in row.subject and "Write" in row.access]
    assert writes and all("After SET ROLE stock_team" in row.why for row in writes)
    click(".matrix", "dashboard")
    assert read_text(tab, "#answer h3") == "Login dashboard"
    assert 0 <= tab.evaluate("document.getElementById('answer').getBoundingClientRect().top") < 300


@pytest.mark.parametrize("name", [name for name in reports.HOSTILE if name.isprintable()])
def test_search_treats_hostile_names_as_text(chromium: Chromium, pages: dict[str, Path], name: str) -> None:
    tab = Tab(chromium, pages["hostile"])
    rows = search(tab, f"{name[:60]}.{name}")
    assert any(row.subject == f"{name} <b>{name}</b>" and row.why == "Owns it" for row in rows), rows
    assert tab.evaluate("document.querySelectorAll('#answer :is(script, th b, style, title)').length") == 0
    assert search(tab, ".*") == [] and read_text(tab, "#match-count") == "0 results"
    assert tab.read_console() == []


LIT = """
[...document.querySelectorAll(".graph [data-node]")].filter((item) => getComputedStyle(item).opacity === "1")
  .map((item) => item.querySelector("title").textContent)
"""


def test_graph_highlights_the_memberships_of_a_role(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    all_roles = tab.evaluate(LIT)
    assert len(all_roles) == 13
    node = "[...document.querySelectorAll('.graph a')].find((item) => item.querySelector('title').textContent == '{}')"
    box = f"{node.format('anna')}.getBoundingClientRect()"
    tab.evaluate("document.querySelector('.graph').scrollIntoView({block: 'center'}); 1")
    x, y = (tab.evaluate(f"(({box}).{side} + 20)") for side in ("left", "top"))
    tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)
    assert sorted(tab.evaluate(LIT)) == ["anna", "inventory_reader", "sales_editor", "sales_team"]
    tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=2, y=2)
    assert tab.evaluate(LIT) == all_roles
    # Its groups and members are highlighted, but not their other memberships.
    tab.evaluate(f"{node.format('stock_team')}.focus(); 1")
    assert sorted(tab.evaluate(LIT)) == ["ben", "carla", "inventory_editor", "stock_team"]


@pytest.mark.parametrize("name", ["shop", "hostile", "chain"])
def test_graph_labels_fit_their_boxes(chromium: Chromium, pages: dict[str, Path], name: str) -> None:
    tab = Tab(chromium, pages[name])
    out = """
    [...document.querySelectorAll(".graph [data-node]")].flatMap((place) => {
      const box = place.querySelector("rect").getBoundingClientRect();
      return [...place.querySelectorAll("text")].filter((text) => text.getBoundingClientRect().right > box.right - 4);
    }).map((text) => text.textContent)
    """
    assert tab.evaluate("document.querySelectorAll('.graph text').length > 4") is True
    assert tab.evaluate(out) == []
    # This must hold for any font.
    assert (
        tab.evaluate(
            "[...document.querySelectorAll('.graph > * > svg')].every((item) => getComputedStyle(item).overflow === 'hidden')"
        )
        is True
    )
    # Long names that only differ at the end stay distinguishable.
    names = tab.evaluate("[...document.querySelectorAll('.graph .name')].map((text) => text.textContent)")
    assert len(set(names)) == len(names)


def test_text_scales_with_the_browser_font_size(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    tab.evaluate(OPEN_ALL)
    sizes = (
        "Object.fromEntries(['body', '.small', 'h2', '.facts dd', 'td', 'code', '.tag'].map((name) =>"
        " [name, parseFloat(getComputedStyle(document.querySelector(name)).fontSize)]))"
    )
    usual = tab.evaluate(sizes)
    assert usual[".small"] < usual["body"] < usual["h2"] and usual[".small"] >= 12
    tab.evaluate("document.documentElement.style.fontSize = '200%'; 1")
    for name, size in tab.evaluate(sizes).items():
        assert size == pytest.approx(2 * usual[name]), name
    assert tab.evaluate("document.documentElement.scrollWidth") == WIDE and tab.evaluate(TOO_WIDE) == []


def test_graph_uses_only_system_colors_if_forced(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    features = [{"name": "forced-colors", "value": "active"}, {"name": "prefers-color-scheme", "value": "dark"}]
    tab.call("Emulation.setEmulatedMedia", features=features)
    used = """
    (() => {
      const probe = document.createElement("p");
      document.body.append(probe);
      const of = (name) => { probe.style.color = name; return getComputedStyle(probe).color; };
      const system = {canvas: of("Canvas"), text: of("CanvasText")};
      const style = (name) => getComputedStyle(document.querySelector(name));
      return [style(".graph rect").fill === system.canvas, style(".graph path").stroke === system.text,
              style(".graph text").fill === system.text, system.canvas !== system.text];
    })()
    """
    assert tab.evaluate(used) == [True] * 4


def test_keyboard_reaches_everything(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    seen = []
    for _step in range(120):
        tab.press("Tab", 9)
        seen.append(
            tab.evaluate(
                "(() => { const it = document.activeElement; return it.id || it.className.baseVal || it.className || it.tagName; })()"
            )
        )
        if seen[-1] == "SUMMARY" and "scroll" in seen:
            break
    assert seen[0] == "skip" and "query" in seen and "scroll" in seen and seen[-1] == "SUMMARY"
    outline = "getComputedStyle(document.activeElement).outlineStyle"
    assert tab.evaluate(outline) == "solid"
    tab.press("Enter", 13)
    tab.call("Input.dispatchKeyEvent", type="char", text="\r")
    assert tab.evaluate("document.activeElement.parentElement.open") is True


def test_report_is_complete_without_scripts(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"], scripts=False)
    # The search needs scripts, so it is hidden. The browser still evaluates our expressions.
    assert tab.evaluate("document.getElementById('query').checkVisibility()") is False
    assert "The search needs JavaScript" in read_text(tab, "section")
    tab.evaluate(OPEN_ALL)
    tab.evaluate("document.getElementById('privileges').scrollIntoView()")
    tab.call("Page.captureScreenshot")  # Parts that are off the screen are laid out only when a frame is drawn.
    assert "Logins: anna, app, ben" in read_text(tab, "[aria-labelledby=privileges]")


#: Counts the rows and list items that are hidden, and the elements that extend beyond the page or their container.
UNPRINTED = """
[...document.querySelectorAll("main :is(tr, li, td, code, bdi, .scroll)")].filter((item) => !item.closest("form")).filter((item) =>
  !item.checkVisibility() || item.getBoundingClientRect().right > innerWidth + 0.5
  || (item.matches("td, .scroll") && item.scrollWidth > item.clientWidth + 1)
).map((item) => item.outerHTML.slice(0, 100))
"""

#: The printable width of A4 in portrait orientation, in CSS pixels.
PAPER = 703


@pytest.mark.parametrize("scripts", [True, False])
@pytest.mark.parametrize("name", ["shop", "hostile", "medium"])
def test_nothing_is_collapsed_or_clipped_on_paper(
    chromium: Chromium, pages: dict[str, Path], name: str, scripts: bool
) -> None:
    tab = Tab(chromium, pages[name], width=PAPER, dark=True, scripts=scripts, scrollbars=False)
    if scripts:
        search(tab, {"shop": "ben", "hostile": reports.LONGEST, "medium": "schema_000.table_00"}[name])
        tab.evaluate("dispatchEvent(new Event('beforeprint'))")
    assert tab.evaluate(UNPRINTED) != [] or scripts
    tab.call("Emulation.setEmulatedMedia", media="print", features=[{"name": "prefers-color-scheme", "value": "dark"}])
    assert tab.evaluate(UNPRINTED) == []
    assert tab.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(255, 255, 255)"
    assert tab.evaluate(CONTRAST)["poor"] == []
    # No name is squeezed into a column of single letters.
    assert tab.evaluate("Math.min(...[...document.querySelectorAll('tbody th')].map((item) => item.offsetWidth))") > 100
    if scripts and name == "medium":
        assert len(read_answer(tab)) == 62


def count_pages(pdf: bytes) -> int:
    return len(re.findall(rb"/Type /Page\b", pdf))


def test_pdf_has_the_whole_report_or_only_the_answer(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    search(tab, "audit.log")
    collapsed = "document.querySelectorAll('details:not([open])').length"
    before = tab.evaluate(collapsed)
    whole = count_pages(tab.print_page())
    assert tab.evaluate(collapsed) == before > 0
    tab.evaluate("window.print = () => {}; document.querySelector('.print-answer').click()")
    assert count_pages(tab.print_page()) <= 2 < whole
    tab.evaluate(OPEN_ALL)
    assert count_pages(tab.print_page()) == whole


def test_every_list_expands(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["medium"])
    logins = "[...document.querySelectorAll('[aria-label=\"Login table\"] tbody tr')].filter((row) => row.checkVisibility()).length"
    assert tab.evaluate(logins) == 25
    assert len(search(tab, "schema_000.table_00")) == 25
    expand(tab)
    assert tab.evaluate(logins) == len(read_answer(tab)) == 62

    (row, *_others) = search(tab, "legacy")
    assert "table_11" not in row.subject and "Show all 12" in row.subject
    expand(tab, "#answer")
    assert all(f"schema_000.table_{number:02}" in read_answer(tab)[0].subject for number in range(12))


def test_regions_and_controls_have_accessible_names(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    tab.call("Accessibility.enable")
    nodes = tab.call("Accessibility.getFullAXTree")["nodes"]
    names = {(node["role"]["value"], node.get("name", {}).get("value")) for node in nodes if not node["ignored"]}
    assert ("region", "Membership graph") in names and ("region", "Access matrix") in names
    assert any(name == "Groups and their members" for _role, name in names)
    assert any(role == "searchbox" and name.startswith("Search for a table or a login") for role, name in names)
    heads = {name for role, name in names if role in ("columnheader", "rowheader")}
    assert {"anna", "sales"} <= heads
    nameless = [role for role, name in names if role in ("link", "button", "searchbox", "region") and not name]
    assert nameless == []


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("width", [NARROW, WIDE])
def test_report_with_5000_logins_stays_usable(chromium: Chromium, large_page: Path, width: int) -> None:
    """The browser's work is proportional to the file's size and to the number of elements that it must lay out."""
    laid_out = "[...document.querySelectorAll('body *')].filter((item) => item.checkVisibility()).length"
    assert large_page.stat().st_size < 8_000_000
    tab = Tab(chromium, large_page, width=width)
    assert tab.evaluate("document.querySelector('.graph')") is None
    assert len(search(tab, "schema_000.table_03")) == 25
    assert read_text(tab, ".verdict") == "5,002 logins can read it, and 2 can write to it."
    assert tab.evaluate(laid_out) < 3_000
    _save_screenshot(tab, f"large-{width}")
    assert tab.evaluate("document.documentElement.scrollWidth") == width

    tab.evaluate("document.querySelector('#answer .filter').focus()")
    tab.type("user_4999")
    assert [row.subject for row in read_answer(tab)] == ["user_4999"]
    assert {row.why.split()[2] for row in search(tab, "user_0207") if "Read" in row.access} == {
        "employees",
        "team_02",
        "team_07",
    }
    assert tab.read_console() == []
