# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Lay out a directed graph in columns, from left to right.

This is Sugiyama's layered method: each node is placed one column to the right of its rightmost predecessor, an edge
that skips columns is routed through a waypoint in each of them, and the columns are sorted to reduce crossings. The
same input always produces the same layout. All lengths are in CSS pixels.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

NODE_WIDTH = 220
NODE_HEIGHT = 40

_WAYPOINT_HEIGHT = 10
_COLUMN_GAP = 96
_ROW_GAP = 14
_MARGIN = 16
_ITERATIONS = 8

#: The start and the end of an edge, or of the part of an edge between two adjacent columns.
_Link = tuple[int, int]


class Point(NamedTuple):
    """The middle of the left side of a node or waypoint."""

    x: float
    y: float


@dataclass(frozen=True)
class Layout:
    """The geometry of a graph.

    Attributes:
        positions: The position of each node.
        routes: For each edge, the positions of its left node, its waypoints and its right node.
        width: The width of the drawing.
        height: The height of the drawing.
    """

    positions: list[Point]
    routes: list[list[Point]]
    width: int
    height: int


@dataclass
class _Block:
    """Adjacent items of a column that move together.

    Attributes:
        start: The y coordinate of the first item.
        offsets: The distance of each item from the first.
    """

    start: float
    offsets: list[float]


def lay_out(node_count: int, edges: Sequence[_Link]) -> Layout:
    """Compute the layout of a graph.

    Args:
        node_count: The number of nodes, which must be positive. Nodes are numbered from 0.
        edges: The source and the target of each edge. Cycles are allowed.
    """
    column_of = _assign_columns(node_count, edges)
    columns: list[list[int]] = []
    for _index in range(max(column_of.values()) + 1):
        columns.append([])
    for node in range(node_count):
        columns[column_of[node]].append(node)

    # Waypoints are numbered after the nodes.
    heights = [NODE_HEIGHT] * node_count
    routes = []
    links: list[_Link] = []
    for edge in edges:
        left, right = sorted(edge, key=column_of.__getitem__)
        route = [left]
        for index in range(column_of[left] + 1, column_of[right]):
            waypoint = len(heights)
            heights.append(_WAYPOINT_HEIGHT)
            columns[index].append(waypoint)
            route.append(waypoint)
        route.append(right)
        routes.append(route)
        links += zip(route, route[1:])

    _reduce_crossings(columns, links)
    centers = _align_with_neighbors(columns, heights, links)
    return _make_layout(columns, heights, centers, routes, node_count)


def _assign_columns(node_count: int, edges: Sequence[_Link]) -> dict[int, int]:
    """Return the column of each node. A cycle is broken at the edge where a depth-first search closes it."""
    predecessors: dict[int, list[int]] = defaultdict(list)
    for source, target in dict.fromkeys(edges):
        predecessors[target].append(source)

    column_of: dict[int, int] = {}
    visited = set()
    for root in range(node_count):
        stack = [(root, False)]
        while stack:
            node, expanded = stack.pop()
            if expanded:
                columns = [column_of[other] for other in predecessors[node] if other in column_of]
                column_of[node] = max(columns, default=-1) + 1
            elif node not in visited:
                visited.add(node)
                stack.append((node, True))
                for other in predecessors[node]:
                    stack.append((other, False))
    return column_of


def _reduce_crossings(columns: Sequence[list[int]], links: Sequence[_Link]) -> None:
    """Sort each column in place, sweeping from the left and from the right alternately."""
    left_neighbors: dict[int, list[int]] = defaultdict(list)
    right_neighbors: dict[int, list[int]] = defaultdict(list)
    for left, right in links:
        left_neighbors[right].append(left)
        right_neighbors[left].append(right)

    for _iteration in range(_ITERATIONS // 2):
        for index in range(1, len(columns)):
            _sort_by_barycenter(columns[index], columns[index - 1], left_neighbors)
        for index in reversed(range(len(columns) - 1)):
            _sort_by_barycenter(columns[index], columns[index + 1], right_neighbors)


def _sort_by_barycenter(column: list[int], adjacent: Sequence[int], neighbors: Mapping[int, list[int]]) -> None:
    """Sort a column in place by the mean row of each item's neighbors in an adjacent column."""
    adjacent_rows = {item: row for row, item in enumerate(adjacent)}
    barycenters: dict[int, float] = {}
    for row, item in enumerate(column):
        barycenters[item] = _average(neighbors[item], adjacent_rows, default=row)
    column.sort(key=barycenters.__getitem__)


def _average(items: Sequence[int], values: Mapping[int, float], default: float) -> float:
    if not items:
        return default
    return sum(map(values.__getitem__, items)) / len(items)


def _align_with_neighbors(
    columns: Sequence[Sequence[int]], heights: Sequence[int], links: Sequence[_Link]
) -> dict[int, float]:
    """Return the y coordinate of each item, as close to its neighbors as the rest of its column permits."""
    neighbors: dict[int, list[int]] = defaultdict(list)
    for left, right in links:
        neighbors[left].append(right)
        neighbors[right].append(left)

    centers = _center_columns(columns, heights)
    for _iteration in range(_ITERATIONS):
        for column in columns:
            preferred = []
            column_heights = []
            for item in column:
                preferred.append(_average(neighbors[item], centers, default=centers[item]))
                column_heights.append(heights[item])
            centers.update(zip(column, _remove_overlaps(preferred, column_heights)))
    return centers


def _center_columns(columns: Sequence[Sequence[int]], heights: Sequence[int]) -> dict[int, float]:
    """Stack the items of each column, and center the columns vertically."""
    totals = []
    for column in columns:
        totals.append(sum(heights[item] + _ROW_GAP for item in column))

    centers = {}
    tallest = max(totals)
    for column, total in zip(columns, totals):
        top = (tallest - total) / 2
        for item in column:
            centers[item] = top + heights[item] / 2
            top += heights[item] + _ROW_GAP
    return centers


def _remove_overlaps(preferred: Sequence[float], heights: Sequence[int]) -> list[float]:
    """Return y coordinates near the preferred ones, in the same order. Items that would overlap move as a block."""
    blocks: list[_Block] = []
    for index, center in enumerate(preferred):
        block = _Block(center, [0.0])
        while blocks:
            above = blocks[-1]
            first = index - len(block.offsets) + 1
            spacing = (heights[first - 1] + heights[first]) / 2 + _ROW_GAP
            if above.start + above.offsets[-1] + spacing <= block.start:
                break
            block = _merge_blocks(blocks.pop(), block, spacing)
        blocks.append(block)

    centers = []
    for block in blocks:
        for offset in block.offsets:
            centers.append(block.start + offset)
    return centers


def _merge_blocks(above: _Block, below: _Block, spacing: float) -> _Block:
    """Join two blocks at the position that moves their items least on average."""
    shift = above.offsets[-1] + spacing
    offsets = above.offsets + [shift + offset for offset in below.offsets]
    weighted_starts = above.start * len(above.offsets) + (below.start - shift) * len(below.offsets)
    return _Block(weighted_starts / len(offsets), offsets)


def _make_layout(
    columns: Sequence[Sequence[int]],
    heights: Sequence[int],
    centers: Mapping[int, float],
    routes: Sequence[Sequence[int]],
    node_count: int,
) -> Layout:
    """Move the items to the top left corner, inside the margin, and measure the drawing."""
    top = min(center - heights[item] / 2 for item, center in centers.items())
    points = {}
    bottom = 0.0
    for index, column in enumerate(columns):
        x = _MARGIN + index * (NODE_WIDTH + _COLUMN_GAP)
        for item in column:
            y = round(centers[item] - top + _MARGIN, 1)
            points[item] = Point(x, y)
            bottom = max(bottom, y + heights[item] / 2)

    return Layout(
        positions=list(map(points.__getitem__, range(node_count))),
        routes=[list(map(points.__getitem__, route)) for route in routes],
        width=2 * _MARGIN + len(columns) * NODE_WIDTH + (len(columns) - 1) * _COLUMN_GAP,
        height=int(bottom + _MARGIN + 0.5),
    )
