# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the content of the HTML report, its escaping and its reproducibility."""

from __future__ import annotations

import base64
import copy
import hashlib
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
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problems import escape_invisible
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.result.report.access import LIMITS
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.access import (
    AccessReport,
    combine_plans,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.document import render_html
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.graph import (
    MAX_NODES,
    Graph,
    build_graph,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.labels import shorten_label
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.html.matrix import read_cells
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.templating import read_asset
from ansible_collections.pg_access.reconcile.tests.support.unit import reports
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

pytest.importorskip("psycopg")

ENGINE = "ansible_collections.pg_access.reconcile.plugins.module_utils._engine."

STYLE, SCRIPT = read_asset("report.css"), read_asset("report.js")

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
    return re.sub(r"\s*\n\s*", " ", re.sub(r">\s*\n\s*<", "><", render_html(data)))


def read_roles(data: dict[str, Any]) -> str:
    """Return the text of the section about each role."""
    text = render_html(data)
    return Document(text[text.index('<h2 id="roles">') : text.rindex("</section>")]).text


def draw(data: Mapping[str, Any]) -> tuple[Graph, str]:
    """Return the membership graph and its SVG markup."""
    graph = build_graph(AccessReport(data))
    assert graph is not None
    text = render_html(data)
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
    document = Document(render_html(hostile))
    assert document.open == []
    assert document.get_text("script") == SCRIPT and document.get_text("style") == STYLE
    tags = Counter(tag for tag, _attributes in document.elements)
    assert (
        tags["script"] == 1 and tags["style"] == 1 and tags["title"] == 1 + len(re.findall("<title", draw(hostile)[1]))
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
    document = Document(render_html(hostile))
    assert reports.QUOTES in {attributes.get("data-name") for _tag, attributes in document.elements}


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
from {package}.plugins.plugin_utils._rendering.html.document import render_html
text = render_html(reports.shop()) + render_html(reports.hostile())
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
        assert render_html(data) == render_html(copy.deepcopy(data))


# Content


def test_privileges_are_traced_to_groups_and_entries(shop: dict[str, Any]) -> None:
    text = read_roles(shop)
    anna = text[text.index(" anna ") : text.index(" app ", text.index(" anna "))]
    assert "Through sales_team → sales_editor" in anna
    assert "all 2 tables in sales" in anna and "declared in profiles.editor.grants[1] for sales_editor" in anna
    assert "memberships[3].members[0]" in anna
    # The report names the role that requires SET ROLE, and the privileges that each override keeps.
    ben = text[text.index(" ben ") : text.index(" carla ", text.index(" ben "))]
    assert "Through stock_team → inventory_editor , after SET ROLE stock_team" in ben
    assert "undeclared, revoke suppressed by roles[8].privilege_reconciliation: additive" in text
    assert "undeclared, managed by" in text and "membership revoked by memberships[5]" in text


def test_report_includes_the_plan_and_the_backlog(shop: dict[str, Any]) -> None:
    document = Document(render_html(shop))
    statements = document.get_text("code")
    for statement in shop["statements"]:
        assert statement["sql"] in statements
    assert "pgloader_pg keeps 15 undeclared privileges" in document.text
    assert f"{len(shop['statements'])} statements" in document.text and "losses of access" in document.text


def read_changes(text: str) -> list[str]:
    """Return the lines that describe losses and gains of access."""
    part = text[text.index('class="changes"') :].partition("</ul>")[0]
    return [Document(row).text for row in re.findall(r"<li data-name=.*?</li>", part)]


def test_losses_are_listed_first(shop: dict[str, Any]) -> None:
    text = render_flat(shop)
    lines = read_changes(text)
    lost = [line for line in lines if line.startswith(("!", "-"))]
    assert lines[: len(lost)] == lost and "- intern_2019 will lose membership in shop_owner" in lost
    assert any(
        line.endswith("gain SELECT, INSERT, UPDATE, DELETE on sales.customers, sales.invoices") for line in lines
    )
    assert any("sales_editor" in line and line.endswith(" will be created") for line in lines)
    assert (
        text.index('id="summary"')
        < text.index('id="statements"')
        < text.index('id="memberships"')
        < text.index('id="matrix"')
    )


def test_changed_role_attribute_is_listed() -> None:
    world = World()
    world.role("app", login=True)
    raw = {"roles": [{"name": "app", "login": True, "connection_limit": 5}]}
    text = render_flat(reports.data_of(world, raw))
    assert read_changes(text) == ["~ app: CONNECTION LIMIT will change from -1 to 5"]
    assert "0 gains of access" in Document(text).text


def test_a_plan_that_changes_nothing_says_so() -> None:
    world = World()
    world.role("app", login=True)
    text = render_flat(reports.data_of(world, {"roles": declared("app", login=True)}))
    assert "The plan changes no access." in text and "<ins" not in text and "<del" not in text


def test_matrix_marks_gains_and_losses(shop: dict[str, Any]) -> None:
    text = render_flat(shop)
    table = text[text.index('aria-label="Access matrix"') :].partition("</table>")[0]
    rows = dict(re.findall(r'<tr data-name="([^"]*)">(.*?)</tr>', table))
    assert 'table <span class="letters"><ins>rawd</ins></span>' in rows["anna"]
    assert 'table <span class="letters"><del>rawdDxtm</del></span>' in rows["intern_2019"]
    assert "<ins" not in rows["pgloader_pg"] and "<del" not in rows["pgloader_pg"]
    assert "The plan adds underlined privileges" in text
    # System schemas are listed after user schemas.
    world = World()
    for name in ("pg_catalog", "information_schema", "zoo", "app"):
        world.schema(name, "postgres", ("PUBLIC", "USAGE", "postgres"))
    text = render_flat(reports.data_of(world, {"roles": declared("someone")}))
    head = text[text.index('class="matrix"') :].partition("</thead>")[0]
    heads = re.findall(r"<bdi>(.*?)</bdi>", head)
    assert heads == ["app", "zoo", "information_schema", "pg_catalog"]


def test_matrix_shows_the_extent_of_each_privilege(shop: dict[str, Any]) -> None:
    cells = read_cells(AccessReport(shop))
    assert cells["anna"]["sales"]["table"] == dict.fromkeys(("SELECT", "INSERT", "UPDATE", "DELETE"), "all")
    assert cells["ben"]["inventory"]["table"] == {
        "SELECT": "all", "INSERT": "set_role", "UPDATE": "set_role", "DELETE": "set_role",
    }  # fmt: skip
    # A privilege on a schema's only table counts as one on all its tables.
    assert cells["audit_reader"]["audit"]["table"] == {"SELECT": "all"}
    # The same applies to the database, because only one is inspected.
    world = World()
    world.role("app", login=True)
    world.database("app", "postgres", ("app", "CONNECT", "postgres"))
    data = reports.data_of(world, {"roles": declared("app", login=True)})
    assert read_cells(AccessReport(data))["app"][None]["database"] == {"CONNECT": "all"}
    # Privileges that the plan revokes are omitted, and those of PUBLIC are not repeated in every row.
    assert "intern_2019" not in cells and "function" not in cells["anna"]["sales"]
    assert cells["PUBLIC"]["sales"]["function"] == {"EXECUTE": "all"}
    assert "raw d".replace(" ", "") in render_flat(shop)


@pytest.mark.parametrize(
    ("chain", "held", "plan"),
    [
        ("unchanged", "unchanged", "unchanged"),
        ("unchanged", "gained", "gained"),
        ("gained", "unchanged", "gained"),
        ("lost", "unchanged", "lost"),
        ("unchanged", "lost", "lost"),
        ("gained", "gained", "gained"),
        ("lost", "lost", "lost"),
        ("gained", "lost", None),
        ("lost", "gained", None),
    ],
)
def test_planned_changes_to_chain_and_privilege_are_combined(chain: str, held: str, plan: str | None) -> None:
    assert combine_plans(chain, held) == plan


def test_superuser_is_not_inherited() -> None:
    world = World()
    world.role("dba", superuser=True)
    world.role("app", login=True)
    world.member("app", "dba", inherit=True, set=False)
    access = AccessReport(reports.data_of(world, {"roles": declared("app", login=True), "memberships": []}))
    assert "app" not in read_cells(access)
    assert read_cells(access)["dba"][None]["*"] == {"ALL": "all"}
    assert [row for chain in access.chains["app"] for row in access.list_chain_rows(chain)] == []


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


def chart(edges: list[tuple[str, str]]) -> AccessReport:
    """Return a database that has only these memberships, each given as (member, group)."""
    world = World()
    for member, group in edges:
        world.ref(member), world.ref(group)
        world.member(member, group)
    return AccessReport(reports.data_of(world, {"roles": declared("someone")}))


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
    drawn, svg = draw(chart(edges).data)
    assert count_disjoint_boxes(svg) == len(drawn.nodes) == 40 and drawn.omitted_roles == 0


def test_equivalent_roles_share_a_node_in_a_large_graph() -> None:
    edges = [(f"user{number}", f"team{number % 5}") for number in range(200)]
    drawn, svg = draw(chart(edges).data)
    assert len(drawn.nodes) == 10 and count_disjoint_boxes(svg) == 10
    assert sorted(name for node in drawn.nodes for name in node.roles) == sorted(
        {name for edge in edges for name in edge}
    )
    assert sum(edge.memberships for edge in drawn.edges) == 200
    # An edge between shared nodes is labeled as such.
    assert "user0 and 39 more inherits from team0 (40 memberships)" in svg


def test_roles_omitted_from_the_graph_are_counted() -> None:
    # No two roles are equivalent.
    edges = [(f"r{number + 1:03}", f"r{number:03}") for number in range(150)]
    drawn, svg = draw(chart(edges).data)
    assert len(drawn.nodes) == MAX_NODES and count_disjoint_boxes(svg) == MAX_NODES
    assert drawn.omitted_roles == 151 - MAX_NODES
    assert f"{151 - MAX_NODES} more roles not shown in the graph" in made_of(edges)


def made_of(edges: list[tuple[str, str]]) -> str:
    return render_flat(dict(chart(edges).data))


def read_memberships(text: str) -> list[tuple[str, str, str]]:
    """Return the member, group and options of each row in the memberships table."""
    table = text[text.index('aria-label="Membership table"') :].partition("</table>")[0]
    rows = re.findall(r"<tr[^>]*><td>(.*?)</td><td>(.*?)</td><td>(.*?)</td>", table)
    return [(Document(member).text.strip(), Document(group).text.strip(), words) for member, group, words in rows]


def test_equivalent_groups_are_separate_memberships() -> None:
    """An explanation merges them into one item that names three of the five."""
    edges = [("m", f"g{number}") for number in range(5)] + [("other", "g0"), ("other", "g4")]
    access = chart(edges)
    assert [(edge.member, edge.group) for edge in access.memberships] == sorted(edges, key=lambda edge: edge[::-1])
    assert sorted(list_edges(draw(access.data)[0])) == sorted(edges)
    text = made_of(edges)
    assert sorted(row[:2] for row in read_memberships(text)) == sorted(edges)
    assert "7 memberships as a table" in text and "0 roles with no membership" not in text
    shown = read_roles(dict(access.data))
    member = shown[shown.index(" m ") : shown.index(" other ", shown.index(" m "))]
    assert "5 groups" in member
    for number in range(5):
        assert f" g{number} " in member[member.index("Member of") :].partition(" through ")[0]
    alone = len(access.roles) - len({name for edge in edges for name in edge})
    assert f"{alone} role{'s' * (alone != 1)} with no membership" in text


def test_memberships_with_the_same_status_are_each_listed() -> None:
    world = World()
    for name in ("g1", "g2", "g3", "g4", "g5"):
        world.role(name)
        for member in ("goes", "stays"):
            world.member(member, name)
    raw = {"roles": [{"name": "goes", "external": True, "member_of": []}, {"name": "stays", "external": True}]}
    access = AccessReport(reports.data_of(world, raw))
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
    text = render_flat(reports.data_of(world, raw))
    ((member, group, words),) = read_memberships(text)
    assert (member, group) == ("m", "g")
    assert "ADMIN" in words and "removed" in words and words.index("INHERIT") < words.index("ADMIN"), words


def test_admin_option_alone_is_shown_as_such() -> None:
    world = World(16)
    world.role("g")
    world.member("m", "g", admin=True, inherit=False, set=False)
    access = AccessReport(reports.data_of(world, {"roles": declared("someone")}))
    (edge,) = access.memberships
    (item,) = access.groups["m"]
    assert list(edge.options) == item["privileges"] == ["ADMIN"]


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
    access = AccessReport(reports.data_of(world, raw))
    plans = {(edge.member, edge.group): edge.plan for edge in access.memberships if edge.member != "between"}
    beside = {(name, "between"): "unchanged" for name in ("goes", "stays", "new")}
    assert plans == {("goes", "g"): "lost", ("stays", "g"): "unchanged", ("new", "g"): "gained", **beside}
    assert list_edges(draw(access.data)[0])["stays", "g"] == ("none" if direct else "inherit")


def test_connected_database_is_complete_despite_equivalent_others() -> None:
    world = World()
    world.role("app", login=True)
    names = ("aa", "ab", "ac", "ad")
    for name in (*names, world.state.server.database):
        world.database(name, "postgres", ("app", "CONNECT", "postgres"))
    grants = [rule("other", "CONNECT", "database", name=name) for name in names]
    data = reports.data_of(world, {"roles": declared("other"), "grants": grants})
    assert read_cells(AccessReport(data))["app"][None]["database"] == {"CONNECT": "all"}


def test_no_graph_without_memberships() -> None:
    world = World()
    world.role("alone")
    assert "No role is a member of another role." in render_flat(reports.data_of(world, {"roles": declared("alone")}))


# Large reports


def test_large_report_is_bounded_and_counts_its_omissions() -> None:
    data = reports.large(60, 30, 3)
    data["counts"]["statements"] = 30_000
    data["statements"] = [{"sql": "REVOKE ALL ON TABLE t FROM r", "reasons": ["grants[0]"]}] * 5_000
    text = render_flat(data)
    document = Document(text)
    assert "29,500 more statements not shown. The SQL script next to this report is complete." in document.text
    assert text.count("<li><span") == 500
    assert re.search(r"\d+ more membership chains not shown", document.text)
    assert len(render_html(data)) < 2_000_000


@pytest.mark.parametrize("most", [0, 20, 40, 100])
def test_longest_chains_are_omitted_before_any_privilege(most: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each role in a chain belongs to every group before it, so the number of paths is quadratic."""
    world = World(18)
    names = [f"r{number:02}" for number in range(15)]
    for name in names:
        world.role(name)
    for member, group in zip(names, names[1:]):
        world.member(member, group)
    world.table("s", "t", "o", *((name, "SELECT", "o") for name in names))
    whole = reports.data_of(world, {"roles": [{"name": "new"}]})
    if most:
        monkeypatch.setattr(ENGINE + "explain.overview.MAX_CHAINS", most)
        for name in ("privileges", "chains"):
            monkeypatch.setitem(LIMITS, name, most)
    found = reports.data_of(world, {"roles": [{"name": "new"}]})
    # Every privilege and direct membership is listed, along with each role's shortest chains.
    privileges = [item for item in whole["privileges"] if item["object"]["type"] != "role"]
    assert [item for item in found["privileges"] if item["object"]["type"] != "role"] == privileges[: most or None]
    direct = [item for item in whole["privileges"] if item["object"]["type"] == "role" and not item["via"]]
    if most >= len(privileges) + len(direct):
        assert all(item in found["privileges"] for item in direct)
    longest = max(len(chain["via"]) for chain in found["chains"])
    assert len(found["chains"]) == sum(len(chain["via"]) <= longest for chain in whole["chains"])
    assert found["counts"]["chains"] == whole["counts"]["chains"] and found["memberships"] == whole["memberships"]
    assert most or found == whole
    assert "<!DOCTYPE" in render_html(found)


def test_warnings_come_before_the_sections(shop: dict[str, Any]) -> None:
    text = render_flat({**shop, "warnings": ["billing: <b>no</b>"]})
    assert '<ul class="warnings" aria-label="Warnings"><li>billing: &lt;b&gt;no&lt;/b&gt;</li>' in text
    assert text.index('aria-label="Warnings"') < text.index("<main>")
    assert 'aria-label="Warnings"' not in render_flat({**shop, "warnings": []})
