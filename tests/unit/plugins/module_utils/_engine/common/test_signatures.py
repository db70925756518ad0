# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the parsing of routine signatures."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.signatures import (
    list_argument_types,
    parse_arguments,
    split_signature,
)


@pytest.mark.parametrize(
    ("text", "types"),
    [
        ("", ()),
        ("  ", ()),
        ("*", ()),
        ("integer", ("integer",)),
        ("integer, text", ("integer", "text")),
        ("a integer, b text", ("integer", "text")),
        ("IN a integer", ("integer",)),
        ("INOUT a integer", ("integer",)),
        ("in out a integer", ("integer",)),
        ("OUT a integer, text", ("text",)),
        ("VARIADIC a integer[]", ("integer[]",)),
        ("a integer DEFAULT 5, b text = 'x'", ("integer", "text")),
        ("a integer default f(1, 2), b text", ("integer", "text")),
        ("a text DEFAULT 'x, y)', b integer = 'it''s'", ("text", "integer")),
        ("double precision", ("double precision",)),
        ("x double precision", ("double precision",)),
        ("timestamp with time zone", ("timestamp with time zone",)),
        ("at timestamp without time zone", ("timestamp without time zone",)),
        ("timestamp(3) with time zone", ("timestamp(3) with time zone",)),
        ("interval year to month", ("interval year to month",)),
        ("character varying(10)", ("character varying(10)",)),
        ("numeric(10, 2), integer", ("numeric(10,2)", "integer")),
        ("integer ARRAY", ("integer ARRAY",)),
        ("integer[][]", ("integer[][]",)),
        ('"My Schema"."my type"', ('"My Schema"."my type"',)),
        ('"a, b" text', ("text",)),
        ('"say ""hi"""', ('"say ""hi"""',)),
        ("s.t, pg_catalog.int4", ("s.t", "pg_catalog.int4")),
        ("größe", ("größe",)),
        ("t.c%type", ("t.c%type",)),
    ],
)
def test_only_input_types_are_kept(text: str, types: tuple[str, ...]) -> None:
    assert parse_arguments(text) == types


@pytest.mark.parametrize(
    "text", ["integer,", ",", "integer)", "(integer", "5", 'in"teger', "a integer, , b text", "'x'"]
)
def test_invalid_argument_list_is_not_parsed(text: str) -> None:
    assert parse_arguments(text) is None


def test_lone_out_keyword_is_parsed_as_a_type() -> None:
    assert parse_arguments("variadic") == ("variadic",)


@pytest.mark.parametrize(
    ("text", "first"),
    [
        ("f()", ("f", ())),
        ("f(integer)", ("f", ("integer",))),
        ("count(*)", ("count", ())),
        ("odd (name)(integer)", ("odd (name)", ("integer",))),
        ("(" * 63 + "(integer)", ("(" * 63, ("integer",))),
        ("f", None),
        ("f(integer", None),
        ("f(,)", None),
    ],
)
def test_signature_is_split_into_name_and_types(text: str, first: tuple[str, tuple[str, ...]] | None) -> None:
    readings = list(split_signature(text))
    assert (first in readings) if first else readings == []


def test_type_modifier_does_not_displace_the_likely_interpretation() -> None:
    assert next(split_signature("f(numeric(10))")) == ("f", ("numeric(10)",))


def test_each_type_is_looked_up_once() -> None:
    assert list_argument_types(["f(integer, text)", "g(x text)", "plain"]) == ["integer", "text"]
