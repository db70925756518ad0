# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the content of the HTML report, its escaping and its reproducibility."""

from __future__ import annotations

import base64
import copy
import hashlib
import json
import os
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Mapping
from html.parser import HTMLParser
from typing import Any
from xml.etree import ElementTree

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.escaping import escape_invisible
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.access import AccessReport
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.document import (
    SCRIPTS,
    STYLES,
    render_html,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.graph import (
    MAX_NODES,
    Graph,
    build_graph,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.labels import shorten_label
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.matrix import read_cells
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.spreadsheet import format_review
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.templating import read_asset
from ansible_collections.pg_access.reconcile.tests.support.unit import reports
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

pytest.importorskip("psycopg")

STYLE, SCRIPT = "\n".join(map(read_asset, STYLES)), "\n".join(map(read_asset, SCRIPTS))

VOID = {"meta", "input", "br"}


class Document(HTMLParser):
    """A parsed HTML document: its elements, their attributes and their text."""

    def __init__(self, text: str) -> None:
        super().__init__(convert_charrefs=True)
        self.elements: list[tuple[str, dict[str, str | None]]] = []
        self.open: list[str] = []
        self.texts: list[tuple[str, str]] = []
        self.feed(text)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        assert len(attrs) == len(dict(attrs)), (tag, attrs)
        self.elements.append((tag, dict(attrs)))
        if tag not in VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.elements.append((tag, dict(attrs)))

    def handle_endtag(self, tag: str) -> None:
        assert self.open and self.open[-1] == tag, (tag, self.open[-5:])
        self.open.pop()

    def handle_data(self, data: str) -> None:
        self.texts.append((self.open[-1] if self.open else "", data))

    def get_text(self, tag: str) -> str:
        return "".join(text for inside, text in self.texts if inside == tag)

    @property
    def text(self) -> str:
        return " ".join(
            "".join(f" {text} " for inside, text in self.texts if inside not in ("script", "style")).split()
        )


def render_flat(data: dict[str, Any]) -> str:
    """Render a report on a single line, without the templates' indentation."""
    return re.sub(r"\s*\n\s*", " ", re.sub(r">\s*\n\s*<", "><", render_html(data, "db1")))


def draw(data: Mapping[str, Any]) -> tuple[Graph, str]:
    """Return the membership graph and its SVG markup."""
    graph = build_graph(AccessReport(data))
    assert graph is not None
    text = render_html(data, "db1")
    return graph, text[text.index("<svg") : text.rindex("</svg>")] + "</svg>"


def list_edges(graph: Graph) -> dict[tuple[str, str], str]:
    """Return the kind of access by member and group."""
    edges = {(graph.nodes[edge.member].label, graph.nodes[edge.group].label): edge.access for edge in graph.edges}
    assert len(edges) == len(graph.edges)
    return edges


@pytest.fixture(scope="module")
def shop() -> dict[str, Any]:
    return reports.shop()


@pytest.fixture(scope="module")
def hostile() -> dict[str, Any]:
    return reports.hostile()


# Markup


def test_names_are_never_interpreted_as_markup(hostile: dict[str, Any]) -> None:
    document = Document(render_html(hostile, "db1"))
    assert document.open == []
    data, script = (text for tag, text in document.texts if tag == "script")
    assert script == SCRIPT and document.get_text("style") == STYLE
    assert "<" not in data and reports.MARKUP in [role["name"] for role in json.loads(data)["roles"]]
    tags = Counter(tag for tag, _attributes in document.elements)
    assert (
        tags["script"] == 2 and tags["style"] == 1 and tags["title"] == 1 + len(re.findall("<title", draw(hostile)[1]))
    )
    for tag, attributes in document.elements:
        assert not {name for name in attributes if name.startswith("on")} | attributes.keys() & {"style", "src"}, tag
    for name in reports.HOSTILE:
        assert escape_invisible(name) in document.get_text("bdi"), name


@pytest.mark.parametrize(("sample", "least"), [(reports.shop, 50), (reports.hostile, 25)])
def test_every_link_has_a_target_in_the_report(sample: Any, least: int) -> None:
    document = Document(render_flat(sample()))
    ids = [attributes["id"] for _tag, attributes in document.elements if "id" in attributes]
    assert len(ids) == len(set(ids))
    links = [attributes["href"] or "" for _tag, attributes in document.elements if "href" in attributes]
    assert len(links) > least
    assert {link[:1] for link in links} == {"#"} and {link[1:] for link in links} <= set(ids)
    labels = [
        word for _tag, attributes in document.elements for word in (attributes.get("aria-labelledby") or "").split()
    ]
    assert labels and set(labels) <= set(ids)


def test_content_security_policy_allows_only_the_embedded_style_and_script(shop: dict[str, Any]) -> None:
    document = Document(render_flat(shop))
    policy = next(
        attributes["content"] or ""
        for tag, attributes in document.elements
        if tag == "meta" and attributes.get("http-equiv") == "Content-Security-Policy"
    )
    allowed = dict(part.strip().split(" ", 1) for part in policy.split(";"))
    for name, text in (("style-src", STYLE), ("script-src", SCRIPT)):
        digest = base64.b64encode(hashlib.sha256(text.encode("utf-8")).digest()).decode("ascii")
        assert allowed.pop(name) == f"'sha256-{digest}'"
    assert set(allowed.values()) == {"'none'"} and {"default-src", "base-uri", "form-action"} == set(allowed)
    assert not re.search(r"url\(|@import|https?:(?!//www\.w3\.org/2000/svg)", render_flat(shop))


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("\u202egnp.exe", "\\u202egnp.exe"),
        ("a\x00b\nc\x7f", "a\\u0000b\\nc\\u007f"),
        ("zero\u200bwidth\u2066", "zero\\u200bwidth\\u2066"),
        ("lone\udc80", "lone\\udc80"),
        (reports.EMOJI, reports.EMOJI),
        (reports.HEBREW, reports.HEBREW),
    ],
)
def test_invisible_characters_are_escaped(text: str, shown: str) -> None:
    assert escape_invisible(text) == shown


def test_quotes_do_not_end_an_attribute(hostile: dict[str, Any]) -> None:
    document = Document(render_html(hostile, "db1"))
    assert f"Privileges of {reports.QUOTES}" in {attributes.get("aria-label") for _tag, attributes in document.elements}


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("short", "short"),
        ("", ""),
        ("a" * 20, "a" * 20),
        ("a" * 21, "a" * 11 + "…" + "a" * 8),
        ("m" * 24, "m" * 7 + "…" + "m" * 5),
        ("\u0416" * 31, "\u0416" * 7 + "…" + "\u0416" * 5),
        ("department_of_finance_reader_07", "department_…ader_07"),
        # A combining mark stays with its base letter.
        ("e\u0301" * 40, "e\u0301" * 12 + "…" + "e\u0301" * 7),
    ],
)
def test_long_label_is_shortened_in_the_middle(name: str, shown: str) -> None:
    assert shorten_label(name, 15.4) == shown


# Reproducibility

PROGRAM = """
import hashlib, sys
from {package}.tests.support.unit import reports
from {package}.plugins.plugin_utils._rendering.html.document import SCRIPTS, STYLES, render_html
text = render_html(reports.shop(), "db1") + render_html(reports.hostile(), "db1")
print(hashlib.sha256(text.encode()).hexdigest())
"""


def test_report_does_not_depend_on_the_hash_seed(shop: dict[str, Any], hostile: dict[str, Any]) -> None:
    program = PROGRAM.format(package="ansible_collections.pg_access.reconcile")
    paths = os.pathsep.join(path for path in sys.path if path)
    digests = {
        subprocess.run(
            [sys.executable, "-c", program],
            env={**os.environ, "PYTHONHASHSEED": seed, "PYTHONPATH": paths},
            stdout=subprocess.PIPE,
            check=True,
        ).stdout.strip()
        for seed in ("1", "2")
    }
    assert len(digests) == 1
    for data in (shop, hostile):
        assert render_html(data, "db1") == render_html(copy.deepcopy(data), "db1")


# Content


def test_header_says_when_and_where_the_report_was_generated(shop: dict[str, Any]) -> None:
    def read_header(**changes: Any) -> str:
        text = render_html({**shop, "access": {**shop["access"], "time": "2026-12-26 09:30:12.5+00", **changes}}, "db1")
        return Document(text[text.index("<header>") : text.index("<nav")]).text

    assert read_header().startswith(
        "Access report for database shop Generated 2026-12-26 09:30 UTC Inventory host db1 Server db.example.com:5432"
        " PostgreSQL 17.1 Admin login postgres"
    )
    assert "planned changes" in read_header() and "has not been applied" in read_header()
    assert "after the plan was applied" in read_header(check_mode=False)


def test_report_includes_the_plan_and_the_backlog(shop: dict[str, Any]) -> None:
    document = Document(render_html(shop, "db1"))
    statements = document.get_text("code")
    for statement in shop["access"]["statements"]:
        assert statement["sql"] in statements
    assert "pgloader_pg keeps 15 undeclared privileges" in document.text
    assert f"{len(shop['access']['statements'])} statements" in document.text


def read_changes(text: str) -> list[str]:
    """Return the lines that describe losses and gains of access."""
    part = text[text.index('class="changes"') :].partition("</ul>")[0]
    return [Document(row).text for row in re.findall(r"<li .*?</li>", part)]


def test_losses_are_listed_first(shop: dict[str, Any]) -> None:
    text = render_flat(shop)
    lines = read_changes(text)
    assert "login intern_2019" in lines[0] and "- membership in shop_owner" in lines
    assert any(line.startswith("+ SELECT, INSERT, UPDATE, DELETE on sales.customers, sales.invoices") for line in lines)
    assert any(line.startswith("+ role sales_editor (new") for line in lines)
    assert text.index('id="search"') < text.index('id="summary"') < text.index('id="matrix"')


def test_changed_role_attribute_is_listed() -> None:
    world = World()
    world.role("app", login=True)
    raw = {"roles": [{"name": "app", "login": True, "connection_limit": 5}]}
    text = render_flat(reports.report_of(world, raw))
    assert read_changes(text) == ["~ login app", "~ CONNECTION LIMIT from -1 to 5"]


def test_a_plan_that_changes_nothing_says_so() -> None:
    world = World()
    world.role("app", login=True)
    text = render_flat(reports.report_of(world, {"roles": declared("app", login=True)}))
    assert "The plan changes no access." in text and "<ins" not in text and "<del" not in text


def read_matrix(report: dict[str, Any]) -> dict[str, dict[str, list[str]]]:
    """Return the labels in the first table of the matrix, by role and column."""
    table = render_flat(report).partition('<table class="matrix">')[2].partition("</table>")[0]
    head, *rows = (re.findall(r"<t[hd](?: [^>]*)?>(.*?)</t[hd]>", row) for row in table.split("</tr>")[:-1])
    columns = [Document(cell).text for cell in head[1:]]
    matrix = {}
    for role, *cells in rows:
        labels = [[text for _tag, text in Document(cell).texts] for cell in cells]
        matrix[Document(role).text] = dict(zip(columns, labels))
    return matrix


def test_matrix_names_levels_and_marks_gains_and_losses(shop: dict[str, Any]) -> None:
    matrix = read_matrix(shop)
    assert matrix["anna"] == {"Database": [], "audit": [], "inventory": ["+ Read"], "sales": ["+ Read", "+ Write"]}
    assert matrix["ben"]["inventory"] == ["+ Read", "+ Write (SET ROLE)"]
    assert matrix["intern_2019"]["sales"] == ["\u2212 Owner"]
    assert matrix["pgloader_pg"]["audit"] == ["Read", "Write"]
    # The privileges of PUBLIC are not repeated in every row.
    assert matrix["PUBLIC"] == {"Database": ["Connect"], "audit": [], "inventory": [], "sales": ["Execute"]}
    assert matrix["postgres"]["Database"] == matrix["postgres"]["sales"] == ["Superuser"]
    assert "Write INSERT, UPDATE, DELETE or TRUNCATE" in Document(render_flat(shop)).text


def test_matrix_shows_a_system_schema_only_if_it_was_changed() -> None:
    world = World()
    for name in ("pg_catalog", "information_schema", "zoo", "pg_toast"):
        world.schema(name, "postgres", *([] if name == "pg_toast" else [("PUBLIC", "USAGE", "postgres")]))
    assert list(read_matrix(reports.report_of(world, {"roles": declared("bi")}))["PUBLIC"]) == ["Database", "zoo"]
    world.table("pg_catalog", "pg_authid", "postgres", ("bi", "SELECT", "postgres"))
    matrix = read_matrix(reports.report_of(world, {"roles": declared("bi")}))
    assert matrix["bi"] == {"Database": [], "zoo": [], "pg_catalog": ["Read (some)"]}


def test_superuser_is_not_inherited() -> None:
    world = World()
    world.role("dba", superuser=True)
    world.role("app", login=True)
    world.member("app", "dba", inherit=True, set=False)
    matrix = read_matrix(reports.report_of(world, {"roles": declared("app", login=True), "memberships": []}))
    assert "app" not in matrix and matrix["dba"] == {"Database": ["Superuser"]}


# The graph


def boxes(svg: str) -> list[tuple[float, float, float, float]]:
    root = ElementTree.fromstring(svg)  # noqa: S314 - well-formed, or an error
    width, height = float(root.get("width", 0)), float(root.get("height", 0))
    found = []
    for rect in root.iter("{http://www.w3.org/2000/svg}rect"):
        x, y, w, h = (float(rect.get(name, "nan")) for name in ("x", "y", "width", "height"))
        assert x >= 0 and x + w <= width and y >= 0 and y + h <= height
        found.append((x, y, x + w, y + h))
    return found


def count_disjoint_boxes(svg: str) -> int:
    """Assert that no boxes overlap, and return their number."""
    found = boxes(svg)
    for number, one in enumerate(found):
        for other in found[:number]:
            assert one[2] <= other[0] or other[2] <= one[0] or one[3] <= other[1] or other[3] <= one[1], (one, other)
    return len(found)


def chart(edges: list[tuple[str, str]]) -> dict[str, Any]:
    """Return a database that has only these memberships, each given as (member, group)."""
    world = World()
    for member, group in edges:
        world.ref(member), world.ref(group)
        world.member(member, group)
    return reports.report_of(world, {"roles": declared("someone")})


def test_boxes_do_not_overlap_and_groups_are_left_of_their_members(
    shop: dict[str, Any], hostile: dict[str, Any]
) -> None:
    drawn, svg = draw(shop)
    assert count_disjoint_boxes(svg) == len(drawn.nodes) == 13
    assert count_disjoint_boxes(draw(hostile)[1]) == 3
    found = boxes(svg)
    for edge in drawn.edges:
        assert found[edge.group][2] < found[edge.member][0]


def test_long_chains_and_multicolumn_edges_do_not_overlap() -> None:
    edges = [(f"r{number + 1}", f"r{number}") for number in range(9)]
    edges += [(f"r{number}", "r0") for number in range(2, 10)] + [(f"x{number}", "r4") for number in range(30)]
    drawn, svg = draw(chart(edges))
    assert count_disjoint_boxes(svg) == len(drawn.nodes) == 40


def test_equivalent_roles_share_a_node_in_a_large_graph() -> None:
    edges = [(f"user{number}", f"team{number % 5}") for number in range(200)]
    drawn, svg = draw(chart(edges))
    assert len(drawn.nodes) == 10 and count_disjoint_boxes(svg) == 10
    assert sorted(name for node in drawn.nodes for name in node.roles) == sorted(
        {name for edge in edges for name in edge}
    )
    assert sum(edge.memberships for edge in drawn.edges) == 200
    # An edge between shared nodes is labeled as such.
    assert "40 equivalent roles inherits from team0 (40 memberships)" in svg
    assert "user195" in made_of(edges).partition("such as user0:")[2].partition("</div>")[0]


def test_graph_that_would_be_too_large_is_replaced_by_the_table() -> None:
    # No two roles are equivalent.
    edges = [(f"r{number + 1:03}", f"r{number:03}") for number in range(MAX_NODES)]
    text = made_of(edges)
    assert "<svg" not in text and "too many roles to draw" in text
    assert [row[:2] for row in read_memberships(text)] == edges


def made_of(edges: list[tuple[str, str]]) -> str:
    return render_flat(chart(edges))


def read_memberships(text: str) -> list[tuple[str, str, str]]:
    """Return the member, group and options of each row in the memberships table."""
    table = text[text.index('aria-label="Membership table"') :].partition("</table>")[0]
    rows = re.findall(r"<tr[^>]*><td>(.*?)</td><td>(.*?)</td><td>(.*?)</td>", table)
    return [(Document(member).text.strip(), Document(group).text.strip(), words) for member, group, words in rows]


def test_equivalent_groups_are_separate_memberships() -> None:
    """An explanation merges them into one item that names three of the five."""
    edges = [("m", f"g{number}") for number in range(5)] + [("other", "g0"), ("other", "g4")]
    access = AccessReport(chart(edges))
    assert [(edge.member, edge.group) for edge in access.memberships] == sorted(edges, key=lambda edge: edge[::-1])
    assert sorted(list_edges(draw(chart(edges))[0])) == sorted(edges)
    text = made_of(edges)
    assert sorted(row[:2] for row in read_memberships(text)) == sorted(edges)
    assert "7 memberships as a table" in text


def test_memberships_with_the_same_status_are_each_listed() -> None:
    world = World()
    for name in ("g1", "g2", "g3", "g4", "g5"):
        world.role(name)
        for member in ("goes", "stays"):
            world.member(member, name)
    raw = {"roles": [{"name": "goes", "external": True, "member_of": []}, {"name": "stays", "external": True}]}
    access = AccessReport(reports.report_of(world, raw))
    plans = {(edge.member, edge.group): edge.plan for edge in access.memberships}
    assert plans == {
        (member, f"g{number}"): plan
        for member, plan in (("goes", "lost"), ("stays", "unchanged"))
        for number in range(1, 6)
    }


def test_revoked_option_follows_the_remaining_ones() -> None:
    world = World()
    world.role("g")
    world.member("m", "g", admin=True)
    raw = {"roles": declared("g", "m"), "memberships": [{"role": "g", "members": [{"name": "m"}]}]}
    text = render_flat(reports.report_of(world, raw))
    ((member, group, words),) = read_memberships(text)
    assert (member, group) == ("m", "g")
    assert "ADMIN" in words and "removed" in words and words.index("INHERIT") < words.index("ADMIN"), words


def test_admin_option_alone_is_shown_as_such() -> None:
    world = World(16)
    world.role("g")
    world.member("m", "g", admin=True, inherit=False, set=False)
    access = AccessReport(reports.report_of(world, {"roles": declared("someone")}))
    (edge,) = access.memberships
    assert list(edge.options) == ["ADMIN"]


@pytest.mark.parametrize("direct", [{}, {"inherit": False, "set": False}])
def test_membership_is_listed_even_if_another_chain_remains(direct: dict[str, bool]) -> None:
    """The role's effective access does not change, but the report must still list the membership itself."""
    world = World(16)
    for name in ("g", "between"):
        world.role(name)
    for name in ("goes", "stays"):
        world.member(name, "g", **direct)
        world.member(name, "between")
    world.member("between", "g")
    world.member("new", "between")
    raw = {
        "roles": [
            {"name": "goes", "member_of": [{"name": "between"}]},
            {"name": "stays", "external": True},
            {"name": "new", "member_of": [{"name": "between"}, {"name": "g"}]},
            *({"name": name, "external": True} for name in ("g", "between")),
        ]
    }
    report = reports.report_of(world, raw)
    access = AccessReport(report)
    plans = {(edge.member, edge.group): edge.plan for edge in access.memberships if edge.member != "between"}
    beside = {(name, "between"): "unchanged" for name in ("goes", "stays", "new")}
    assert plans == {("goes", "g"): "lost", ("stays", "g"): "unchanged", ("new", "g"): "gained", **beside}
    assert list_edges(draw(report)[0])["stays", "g"] == ("none" if direct else "inherit")


def test_connected_database_is_complete_despite_equivalent_others() -> None:
    world = World()
    world.role("app", login=True)
    names = ("aa", "ab", "ac", "ad")
    for name in (*names, world.state.server.database):
        world.database(name, "postgres", ("app", "CONNECT", "postgres"))
    grants = [rule("other", "CONNECT", "database", name=name) for name in names]
    data = reports.report_of(world, {"roles": declared("other"), "grants": grants})
    assert read_cells(AccessReport(data))[None]["app"] == {"connect": "all"}


def test_no_graph_without_memberships() -> None:
    world = World()
    world.role("alone")
    assert "No role is a member of another role." in render_flat(reports.report_of(world, {"roles": declared("alone")}))


# Large reports


def test_no_list_is_cut() -> None:
    report = reports.large(logins=600, schemas=3, tables=70)
    statements = [{"sql": f"REVOKE ALL ON {'t, ' * 200}t FROM r{number}", "reasons": []} for number in range(600)]
    warnings = [f"warning {number}" for number in range(30)]
    report["access"].update(statements=statements, warnings=warnings)
    text = render_flat(report)
    assert not re.search(r"\d more|not shown", text)
    assert "FROM r599" in text and "warning 29" in text
    assert len(read_memberships(text)) == len(AccessReport(report).memberships) > 1_500
    privileges = text[text.index('id="privileges"') : text.index('id="backlog"')]
    assert "user_0599" in privileges and "table_69" in privileges
    # A long list is printed once, and every reference to it leads there.
    references = re.findall(r'href="#(list-\d+)">the same', text)
    assert references and all(f'id="{anchor}"' in text for anchor in references)
    # The matrix does not repeat a group's access for hundreds of members.
    assert {"schema_000_reader", "legacy"} <= read_matrix(report).keys() and "user_0000" not in read_matrix(report)


def test_warnings_come_before_the_sections(shop: dict[str, Any]) -> None:
    text = render_flat({**shop, "access": {**shop["access"], "warnings": ["billing: <b>no</b>"]}})
    assert '<ul class="warnings" aria-label="Warnings"><li>billing: &lt;b&gt;no&lt;/b&gt;</li>' in text
    assert text.index('aria-label="Warnings"') < text.index("<main>")
    assert 'aria-label="Warnings"' not in render_flat({**shop, "access": {**shop["access"], "warnings": []}})


def test_reasons_are_given_in_words() -> None:
    world = World()
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    world.role("app", login=True)
    world.role("legacy")
    world.member("app", "legacy")
    data = reports.report_of(world, {"roles": declared("app", login=True)})
    label = "undeclared memberships in groups that are not listed under roles"
    page = render_flat(data)
    assert f"<summary>{label.capitalize()} " in page
    spreadsheet = format_review(data["review"]["rows"])
    assert "declared in roles[0]" in spreadsheet
    for text in (page, spreadsheet):
        assert not re.search("unmanaged.membership", text)
        assert f"not in the manifest, but kept: the run skips {label}" in text
