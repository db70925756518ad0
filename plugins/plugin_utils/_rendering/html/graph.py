# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prepare the membership graph: choose its nodes and edges, and merge roles if there are too many to read."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ....module_utils._engine.common.grouping import group_by
from ....module_utils._engine.common.privileges import is_predefined
from ....module_utils._engine.explain.model import GAINED, LOST, UNCHANGED
from ..templating import format_count
from .access import AccessReport, Item, ReportedMembership
from .labels import shorten_label
from .layout import NODE_HEIGHT, NODE_WIDTH, Layout, lay_out

#: The largest graph that is still readable.
MAX_NODES = 100

#: The space between a node's border and its text, in CSS pixels.
_PADDING = 10

# The font sizes in assets/graph.css, in CSS pixels.
_LABEL_FONT_SIZE = 13
_CAPTION_FONT_SIZE = 11.5

#: U+2212 is the minus sign, which is as wide as the plus sign.
_LABEL_PREFIXES = {GAINED: "+ ", LOST: "\u2212 "}


@dataclass(frozen=True)
class Node:
    """A box in the graph.

    Attributes:
        roles: The roles that it stands for.
        label: Its first line of text.
        caption: Its second line of text.
        plan: Whether its role is GAINED, LOST or UNCHANGED. A node for several roles is always UNCHANGED.
    """

    roles: tuple[str, ...]
    label: str
    caption: str
    plan: str = UNCHANGED

    @property
    def short_label(self) -> str:
        """The label with the plan's sign, shortened to fit into the box."""
        text = _LABEL_PREFIXES.get(self.plan, "") + self.label
        return shorten_label(text, (NODE_WIDTH - 2 * _PADDING) / _LABEL_FONT_SIZE)

    @property
    def short_caption(self) -> str:
        """The caption, shortened to fit into the box."""
        return shorten_label(self.caption, (NODE_WIDTH - 2 * _PADDING) / _CAPTION_FONT_SIZE)


class Edge(NamedTuple):
    """A line from a group to a member.

    Attributes:
        group: The index of the group's node.
        member: The index of the member's node.
        access: ``inherit`` if the member inherits the group's privileges, ``set`` if it needs SET ROLE, else ``none``.
        plan: Whether the memberships are GAINED, LOST or UNCHANGED.
        memberships: The number of memberships that the line stands for.
    """

    group: int
    member: int
    access: str
    plan: str
    memberships: int


@dataclass(frozen=True)
class Graph:
    """The membership graph.

    Attributes:
        nodes: The boxes.
        edges: The lines.
        layout: The geometry of the nodes and edges, in the same order.
    """

    nodes: Sequence[Node]
    edges: Sequence[Edge]
    layout: Layout

    node_width = NODE_WIDTH
    node_height = NODE_HEIGHT
    padding = _PADDING


class _Cluster(NamedTuple):
    """Roles that share a node. ``profile`` is set if a profile generated all of them."""

    roles: list[str]
    profile: str | None = None


def build_graph(report: AccessReport) -> Graph | None:
    """Return the membership graph of a report, or None if there are no memberships or too many to draw."""
    memberships = report.memberships
    if not memberships:
        return None
    roles = {role["name"]: role for role in report.roles}
    connected: set[str] = set()
    for membership in memberships:
        connected.update((membership.group, membership.member))
    names = sorted(connected)

    if len(names) > MAX_NODES:
        clusters = _merge_equivalent(_cluster_by_profile(names, roles), memberships)
    else:
        clusters = [_Cluster([name]) for name in names]
    nodes = [_make_node(cluster, roles) for cluster in clusters]
    if len(nodes) > MAX_NODES:
        return None

    node_of = _index_roles(nodes)
    edges = _list_edges(memberships, node_of)
    return Graph(
        nodes=nodes,
        edges=edges,
        layout=lay_out(len(nodes), [(edge.group, edge.member) for edge in edges]),
    )


def _index_roles(containers: Iterable[Node | _Cluster]) -> dict[str, int]:
    """Return the index of the node or cluster that contains each role."""
    index_of: dict[str, int] = {}
    for index, container in enumerate(containers):
        index_of.update(dict.fromkeys(container.roles, index))
    return index_of


def _cluster_by_profile(names: Iterable[str], roles: Mapping[str, Item]) -> list[_Cluster]:
    """Return a cluster for the roles of each profile, followed by a cluster for each other role."""
    names_by_profile = group_by(names, lambda name: roles.get(name, {}).get("profile") or "")
    others = names_by_profile.pop("", [])
    clusters = []
    for profile, generated in sorted(names_by_profile.items()):
        if len(generated) > 1:
            clusters.append(_Cluster(generated, profile))
        else:
            clusters.append(_Cluster(generated))
    for name in others:
        clusters.append(_Cluster([name]))
    return clusters


def _merge_equivalent(clusters: Sequence[_Cluster], memberships: Iterable[ReportedMembership]) -> list[_Cluster]:
    """Merge the single roles that have the same groups and the same members."""
    cluster_of = _index_roles(clusters)
    groups: dict[int, set[int]] = defaultdict(set)
    members: dict[int, set[int]] = defaultdict(set)
    for membership in memberships:
        group = cluster_of[membership.group]
        member = cluster_of[membership.member]
        groups[member].add(group)
        members[group].add(member)

    merged = []
    equivalent_roles: dict[tuple[frozenset[int], frozenset[int]], list[str]] = defaultdict(list)
    for index, cluster in enumerate(clusters):
        if cluster.profile is None:
            equivalent_roles[frozenset(groups[index]), frozenset(members[index])] += cluster.roles
        else:
            merged.append(cluster)
    merged += map(_Cluster, equivalent_roles.values())
    return sorted(merged, key=lambda cluster: cluster.roles)


def _make_node(cluster: _Cluster, roles: Mapping[str, Item]) -> Node:
    names = tuple(cluster.roles)
    first = names[0]
    if cluster.profile is not None:
        return Node(names, f"profile {cluster.profile}", format_count(len(names), "role"))
    if len(names) > 1:
        return Node(names, format_count(len(names), "equivalent role"), f"such as {first}")
    # The report does not list every predefined role that has a membership.
    role = roles.get(first, {})
    return Node(names, first, _describe_role(first, role), role.get("plan", UNCHANGED))


def _describe_role(name: str, role: Item) -> str:
    attributes = role.get("attributes", ())
    if role.get("profile"):
        return f"{role['profile']} in {role['schema']}"
    if "SUPERUSER" in attributes:
        return "superuser"
    if "LOGIN" in attributes:
        return "login"
    if is_predefined(name):
        return "predefined role"
    return "group"


def _list_edges(memberships: Iterable[ReportedMembership], node_of: Mapping[str, int]) -> list[Edge]:
    counts: Counter[Edge] = Counter()
    for membership in memberships:
        group = node_of[membership.group]
        member = node_of[membership.member]
        if group != member:
            counts[Edge(group, member, _classify_access(membership), membership.plan, memberships=0)] += 1
    return [edge._replace(memberships=count) for edge, count in sorted(counts.items())]


def _classify_access(membership: ReportedMembership) -> str:
    if "INHERIT" in membership.options:
        return "inherit"
    if "SET" in membership.options:
        return "set"
    return "none"
