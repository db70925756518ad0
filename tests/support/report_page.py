# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Use the search of an HTML report as a reader would."""

from __future__ import annotations

from typing import NamedTuple

from tests.support.browser import Tab

#: Opens every disclosure, including those that appear when another one is opened.
EXPAND = """
(async () => {{
  for (let closed; (closed = document.querySelectorAll("{scope} details:not([open])")).length > 0;) {{
    await Promise.all([...closed].map((item) => new Promise((done) => {{
      item.addEventListener("toggle", done, {{once: true}});
      item.open = true;
    }})));
  }}
}})()
"""

_ROWS = """
[...document.querySelectorAll("#answer table")].slice(0, 1).flatMap((table) => [...table.tBodies[0].rows])
  .filter((row) => row.checkVisibility())
  .map((row) => [...row.cells].map((cell) => cell.innerText.replace(/\\s+/g, " ").trim()))
"""


class AnswerRow(NamedTuple):
    """The visible text of a row. ``subject`` is the login in an answer about an object, and vice versa."""

    subject: str
    access: str
    why: str
    until: str


def search(tab: Tab, text: str) -> list[AnswerRow]:
    """Type a text into the search box, and return the rows of the answer."""
    tab.evaluate("document.getElementById('query').select()")
    tab.type(text)
    return read_answer(tab)


def read_answer(tab: Tab) -> list[AnswerRow]:
    """Return the visible rows of the answer's first table."""
    return [AnswerRow(*cells) for cells in tab.evaluate(_ROWS)]


def read_text(tab: Tab, selector: str) -> str:
    """Return the visible text of an element on one line."""
    return " ".join(tab.evaluate(f"document.querySelector({selector!r}).innerText").split())


def expand(tab: Tab, scope: str = "body") -> None:
    """Open everything that is collapsed in the elements that match a selector."""
    tab.evaluate(EXPAND.format(scope=scope))
