# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test which names can be exported, and the patterns that exclude the others from reconciliation."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.names import (
    is_valid_in_manifest,
    is_valid_routine_label,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.patterns import matches_any
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.text_checks import CHECKS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import (
    format_iso_timestamp,
    from_microseconds,
    parse_catalog_timestamp,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.export.role_filter import make_pattern


@pytest.mark.parametrize(
    ("name", "pattern"),
    [
        ("PUBLIC", "PUBLIC"),
        ("a*b", "a*b"),
        ("{{ x }}", "*{ x }}"),
        ("{% x", "*% x"),
        ("{a}{# x #}", "{a}*# x #}"),
        ("#jinja2:x", "*jinja2:x"),
        ("raw_\udce9", "raw_*"),
    ],
)
def test_pattern_matches_a_name_that_cannot_be_exported(name: str, pattern: str) -> None:
    assert make_pattern(name) == pattern
    assert matches_any(name, [pattern])
    assert is_valid_in_manifest(pattern, "pattern")


@pytest.mark.parametrize(
    ("name", "check", "fit"),
    [
        ("app", "declared_role", True),
        ("public", "declared_role", False),
        ("NONE", "declared_role", False),
        ("raw_\udce9", "declared_role", False),
        ("a{{b", "declared_role", False),
        ("a{#b", "declared_role", False),
        ("#jinja2:a", "declared_role", False),
        ("a{b", "declared_role", True),
        ("x" * 63, "declared_role", True),
        ("*", "column", False),
        ("two\nlines", "column", True),
    ],
)
def test_exportable_names(name: str, check: str, fit: bool) -> None:
    assert is_valid_in_manifest(name, check) is fit


@pytest.mark.parametrize(
    ("label", "name", "fit"),
    [
        ("f()", "f", True),
        ("f(integer, text)", "f", True),
        ('f("A b"[], s.t)', "f", True),
        ("p(IN integer)", "p", True),
        ("f(x)(integer)", "f(x)", False),
        ('"f"(integer)', '"f"', False),
        (" f()", " f", False),
        ("a b(integer)", "a b", True),
        ("*()", "*", False),
        ("{{f}}()", "{{f}}", False),
    ],
)
def test_exportable_routines(label: str, name: str, fit: bool) -> None:
    assert is_valid_routine_label(label, name) is fit


def test_timestamps() -> None:
    assert format_iso_timestamp(parse_catalog_timestamp("0")) == "1970-01-01T00:00:00Z"
    assert format_iso_timestamp(parse_catalog_timestamp("-1")) == "1969-12-31T23:59:59.999999Z"
    assert format_iso_timestamp(parse_catalog_timestamp("253402300800000000")) is None
    assert format_iso_timestamp("-infinity") is None
    for instant in map(from_microseconds, (0, -1, 1234567890123456, -62135596800000000, 253402300799999999)):
        assert CHECKS["timestamp"](format_iso_timestamp(instant)) == instant
