# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the HTML report at every width, in light and dark mode, by keyboard, without scripts and in print.

If ``SCREENSHOTS`` names a directory, the tests save screenshots there.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from tests.support.browser import Chromium, Tab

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
    assert tab.evaluate("document.scripts.length") == 1
    assert tab.evaluate("document.querySelector('h1 bdi').textContent") == "<script>alert(1)</script>"
    # Even injected code could not run or send requests.
    assert tab.evaluate("fetch('https://example.com/').then(() => 'sent', () => 'refused')") == "refused"
    added = "const it = document.createElement('script'); it.textContent = 'window.ran = 1'; document.body.append(it)"
    assert tab.evaluate(f"(() => {{ {added}; return window.ran === undefined; }})()") is True
    assert not [url for url in tab.list_requests() if not url.startswith("file:")]


def test_filter_shows_matching_roles(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    tab.evaluate("document.getElementById('filter').focus()")
    tab.type("READER")
    shown = "[...document.querySelectorAll('.role')].filter((item) => item.checkVisibility()).map((item) => item.dataset.name)"
    assert tab.evaluate(shown) == ["audit_reader", "inventory_reader", "sales_reader"]
    rows = "[...document.querySelectorAll('.matrix tbody tr')].filter((item) => item.checkVisibility()).length"
    assert tab.evaluate(rows) == 3
    assert tab.evaluate("document.getElementById('filtered').textContent") == "3 of 18 roles"
    # A link to a hidden role shows it.
    tab.evaluate("location.hash = document.querySelector('.role[data-name=anna]').id; 1")
    tab.evaluate("new Promise((done) => setTimeout(done, 50))")
    assert tab.evaluate("document.querySelector('.role[data-name=anna]').open") is True
    assert len(tab.evaluate(shown)) == 19
    assert tab.read_console() == []


#: Types a string into the filter.
FILTER = """
((text) => {{
  const box = document.getElementById("filter");
  box.value = text;
  box.dispatchEvent(new Event("input"));
  return document.getElementById("filtered").textContent;
}})({text})
"""


def filter_roles(tab: Tab, text: str) -> str:
    count: str = tab.evaluate(FILTER.format(text=json.dumps(text)))
    return count


@pytest.mark.parametrize(
    ("text", "matches"),
    [(".*", 0), ("[a-z", 0), ("\\", 2), ("<SCRIPT>", 1), ("\"'`&amp;", 1), (" ", 9), ("\U0001f468", 1), ("\u05e7", 1)],
)
def test_filter_matches_text_literally(chromium: Chromium, pages: dict[str, Path], text: str, matches: int) -> None:
    tab = Tab(chromium, pages["hostile"])
    roles = "[...document.querySelectorAll('.role:not([data-name=public])')].filter((item) => item.checkVisibility()).length"
    total = tab.evaluate(roles)
    count = filter_roles(tab, text)
    assert tab.evaluate(roles) == (matches if text.strip() else total)
    assert count == (f"{matches} of {total} roles" if text.strip() else "")
    assert filter_roles(tab, "") == "" and tab.evaluate(roles) == total
    assert tab.read_console() == []


def test_filter_applies_to_every_list(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    tab.evaluate(OPEN_ALL)
    filter_roles(tab, "anna")
    seen = "[...document.querySelectorAll({0})].filter((item) => item.checkVisibility()).map((item) => item.querySelector('bdi').textContent)"
    lines = "[...document.querySelectorAll('.changes li')].filter((item) => item.checkVisibility()).map((item) => item.textContent)"
    shown = tab.evaluate(lines)
    assert shown and all("anna" in line for line in shown), shown
    assert tab.evaluate(seen.format("'[aria-label=\"Membership table\"] tbody tr'")) == ["anna"]
    # Lists of other roles are hidden.
    assert (
        tab.evaluate("document.querySelector('[aria-label^=\"Undeclared privileges of pgloader\"]').checkVisibility()")
        is False
    )
    tab.evaluate("document.getElementById('roles').scrollIntoView(); 1")
    top = tab.evaluate("document.getElementById('filter').getBoundingClientRect().top")
    assert 0 <= top < 40
    assert tab.evaluate(
        "document.getElementById('roles').getBoundingClientRect().top >= document.querySelector('.filter').getBoundingClientRect().bottom"
    )
    filter_roles(tab, "no such role")
    assert tab.evaluate(lines) == [] and tab.evaluate("document.getElementById('filtered').textContent").startswith(
        "0 of "
    )


LIT = """
[...document.querySelectorAll(".graph [data-node]")].filter((item) => getComputedStyle(item).opacity === "1")
  .map((item) => item.dataset.names)
"""


def test_graph_highlights_the_memberships_of_the_filtered_role(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    all_roles = tab.evaluate(LIT)
    assert len(all_roles) == 13
    filter_roles(tab, "stock_team")
    # Its groups and members are highlighted, but not their other memberships.
    assert sorted(tab.evaluate(LIT)) == ["ben", "carla", "inventory_editor", "stock_team"]
    filter_roles(tab, "")
    assert tab.evaluate(LIT) == all_roles
    # Hover and keyboard focus have the same effect while they last.
    box = "document.querySelector('.graph [data-names=anna]').getBoundingClientRect()"
    tab.evaluate("document.querySelector('.graph').scrollIntoView({block: 'center'}); 1")
    x, y = (tab.evaluate(f"(({box}).{side} + 20)") for side in ("left", "top"))
    tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)
    assert sorted(tab.evaluate(LIT)) == ["anna", "inventory_reader", "sales_editor", "sales_team"]
    tab.call("Input.dispatchMouseEvent", type="mouseMoved", x=2, y=2)
    assert tab.evaluate(LIT) == all_roles
    tab.evaluate("document.querySelector('.graph a[data-names=carla]').focus(); 1")
    assert sorted(tab.evaluate(LIT)) == ["carla", "inventory_editor", "stock_team"]


def test_graph_scrolls_to_the_filtered_role(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["chain"], width=NARROW, height=500)
    filter_roles(tab, "level_7")
    inside = """
    (() => {
      const place = document.querySelector("[data-names=level_7]").getBoundingClientRect();
      const around = document.querySelector("[aria-label='Membership graph']").getBoundingClientRect();
      return place.left >= around.left && place.right <= around.right && place.bottom <= around.bottom;
    })()
    """
    assert tab.evaluate(inside) is True
    assert tab.evaluate("document.documentElement.scrollTop") == 0


@pytest.mark.parametrize(("width", "grown"), [(WIDE, 100), (NARROW, 100), (NARROW, 200)])
def test_link_target_is_not_behind_the_filter(
    chromium: Chromium, pages: dict[str, Path], width: int, grown: int
) -> None:
    tab = Tab(chromium, pages["shop"], width=width)
    tab.evaluate(f"document.documentElement.style.fontSize = '{grown}%'; 1")
    filter_roles(tab, "anna")
    tab.evaluate("document.querySelector('a[href=\"#roles\"]').click(); 1")
    head = tab.evaluate("document.getElementById('roles').getBoundingClientRect().top")
    assert head >= tab.evaluate("document.querySelector('.filter').getBoundingClientRect().bottom")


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
        "Object.fromEntries(['body', '.small', 'h2', '.tiles b', 'td', 'code', '.tag'].map((name) =>"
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
    for _step in range(60):
        tab.press("Tab", 9)
        seen.append(
            tab.evaluate(
                "(() => { const it = document.activeElement; return it.id || it.className.baseVal || it.className || it.tagName; })()"
            )
        )
        if seen[-1] == "SUMMARY" and "scroll" in seen:
            break
    assert seen[0] == "skip" and "filter" in seen and "scroll" in seen and seen[-1] == "SUMMARY"
    outline = "getComputedStyle(document.activeElement).outlineStyle"
    assert tab.evaluate(outline) == "solid"
    tab.press("Enter", 13)
    tab.call("Input.dispatchKeyEvent", type="char", text="\r")
    assert tab.evaluate("document.activeElement.parentElement.open") is True


def test_report_is_complete_without_scripts(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"], scripts=False)
    # The filter needs scripts, so it is hidden. The browser still evaluates our expressions.
    assert tab.evaluate("document.querySelector('.filter').checkVisibility()") is False
    assert tab.evaluate("[...document.querySelectorAll('.role')].every((item) => item.checkVisibility())") is True
    assert tab.evaluate("document.querySelectorAll('.role').length") == 19


def test_all_sections_are_expanded_in_print(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"], dark=True)
    assert tab.evaluate("document.querySelectorAll('details[open]').length") == 0
    tab.evaluate(
        "addEventListener('beforeprint', () => { window.opened = document.querySelectorAll('details[open]').length; }); 1"
    )
    assert tab.print_page().startswith(b"%PDF")
    assert tab.evaluate("window.opened === document.querySelectorAll('details').length && window.opened > 19") is True
    assert tab.evaluate("document.querySelectorAll('details[open]').length") == 0
    tab.call("Emulation.setEmulatedMedia", media="print", features=[{"name": "prefers-color-scheme", "value": "dark"}])
    assert tab.evaluate("getComputedStyle(document.body).backgroundColor") == "rgb(255, 255, 255)"
    assert tab.evaluate("getComputedStyle(document.body).color") == "rgb(0, 0, 0)"


def test_all_sections_are_expanded_in_print_without_scripts(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"], width=1040, scripts=False)
    height = "document.querySelector('.plan').closest('details').getBoundingClientRect().height"
    assert tab.evaluate(height) < 100
    tab.call("Emulation.setEmulatedMedia", media="print")
    assert tab.evaluate(height) > 1000
    for name in ("shop", "large"):
        # A4 in landscape. Browsers scale down pages that are a little wider, and cut off much wider ones.
        tab = Tab(chromium, pages[name], width=1040, scripts=False)
        tab.call("Emulation.setEmulatedMedia", media="print")
        widest = tab.evaluate(
            "Math.max(...[...document.querySelectorAll('table')].map((item) => item.getBoundingClientRect().right))"
        )
        assert 900 < widest < 1300, name
        # No name is squeezed into a column of single letters.
        heads = tab.evaluate(
            "Math.min(...[...document.querySelectorAll('tbody th')].map((item) => item.getBoundingClientRect().width))"
        )
        assert heads > 100, name


def test_regions_and_controls_have_accessible_names(chromium: Chromium, pages: dict[str, Path]) -> None:
    tab = Tab(chromium, pages["shop"])
    tab.call("Accessibility.enable")
    nodes = tab.call("Accessibility.getFullAXTree")["nodes"]
    names = {(node["role"]["value"], node.get("name", {}).get("value")) for node in nodes if not node["ignored"]}
    assert ("region", "Membership graph") in names and ("region", "Access matrix") in names
    assert any(name == "Groups and their members" for _role, name in names)
    assert ("searchbox", "Filter by role") in names
    heads = {name for role, name in names if role in ("columnheader", "rowheader")}
    assert {"anna", "sales"} <= heads
    nameless = [role for role, name in names if role in ("link", "button", "searchbox", "region") and not name]
    assert nameless == []


def read_busy_seconds(tab: Tab) -> float:
    """Return the page's CPU time in seconds."""
    seconds: float = next(
        item["value"] for item in tab.call("Performance.getMetrics")["metrics"] if item["name"] == "TaskDuration"
    )
    return seconds


@pytest.mark.parametrize("width", [NARROW, WIDE])
def test_large_report_stays_usable(chromium: Chromium, pages: dict[str, Path], width: int) -> None:
    assert pages["large"].stat().st_size < 10_000_000
    tab = Tab(chromium, pages["shop"], width=width)
    # Measure the page's own CPU time, so that other load on the machine has no effect.
    tab.call("Performance.enable", timeDomain="threadTicks")
    before = read_busy_seconds(tab)
    tab.visit(pages["large"])
    assert tab.evaluate("document.querySelectorAll('.role').length") == 305
    assert read_busy_seconds(tab) - before < 8
    _save_screenshot(tab, f"large-{width}")
    assert tab.evaluate("document.documentElement.scrollWidth") == width
    before = read_busy_seconds(tab)
    filter_roles(tab, "user_01")
    tab.evaluate("document.body.offsetHeight")
    assert read_busy_seconds(tab) - before < 2
    assert tab.evaluate("document.getElementById('filtered').textContent") == "10 of 304 roles"
    assert tab.read_console() == []
