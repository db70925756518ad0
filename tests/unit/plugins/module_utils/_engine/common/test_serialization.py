# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Every supported value survives a round trip through JSON, and only allowed classes are instantiated."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from enum import Enum
from typing import Any, NamedTuple

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.serialization import from_data, to_data


class Color(str, Enum):
    RED = "red"


class Point(NamedTuple):
    x: int
    y: Any = 0


@dataclass(frozen=True)
class Shape:
    name: str
    filled: Any = False
    points: dict[Any, Any] = field(default_factory=dict)


@pytest.mark.parametrize(
    "value",
    [
        None,
        True,
        2**70,
        1.5,
        "größe",
        "file-\udcff.yml",
        "\ud83d" + "\ude00",
        (),
        ["tuple", 1],
        ("dict", ("str", "ff")),
        frozenset({("a", None)}),
        {("b", "a"): 1, "a": {}, 3: [], "\udcff": None},
        datetime(2027, 1, 31, 23, 59, 59, 5, tzinfo=timezone.utc),
        datetime.max.replace(tzinfo=timezone(timedelta(hours=-2))),
        timedelta(days=-1, microseconds=1),
        [(1,), (True,), ("a",), frozenset("a"), ["a"]],
        Color.RED,
        Point(1),
        Point(1, False),
        Shape("a", 0, {Point(1, 2): Color.RED}),
    ],
    ids=ascii,
)
def test_a_value_keeps_its_type_and_order(value: Any) -> None:
    encoded = json.dumps(to_data(value), ensure_ascii=False, sort_keys=True).encode("utf-8")
    decoded = from_data(json.loads(encoded), [Color, Point, Shape])
    assert decoded == value
    assert repr(decoded) == repr(value)


def test_a_set_is_written_in_a_fixed_order() -> None:
    assert to_data(frozenset("dcba")) == ["frozenset", "a", "b", "c", "d"]


def test_equal_strings_and_sets_are_shared_but_lists_are_not() -> None:
    value = ["sales", frozenset({"SELECT"}), ["reader"]]
    first, second = from_data(json.loads(json.dumps(to_data([value, value]))), [])
    assert first[0] is second[0]
    assert first[1] is second[1]
    assert first[2] is not second[2]


def test_fields_at_their_default_are_omitted() -> None:
    assert to_data(Point(1)) == ["Point", {"x": 1}]


def test_a_class_that_is_not_allowed_is_rejected() -> None:
    with pytest.raises(ValueError, match='class "Point" is not allowed'):
        from_data(to_data(Shape("a", Point(1))), [Shape])


@pytest.mark.parametrize("value", [b"bytes", {1}, object(), Shape], ids=["bytes", "set", "object", "class"])
def test_an_unsupported_type_is_rejected(value: Any) -> None:
    with pytest.raises(TypeError, match="cannot serialize"):
        to_data([value])
