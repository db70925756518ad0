# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate a task's arguments. The controller does this first, so that invalid input never reaches a host."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ..common.findings import Finding
from ..common.formatting import join_path
from ..common.secrets import KEY_VARIABLE
from ..validation.blanks import describe_blank, is_blank
from ..validation.options import Options
from ..validation.report import Report
from ..validation.unknown_options import report_unknown_options
from ..validation.validator import Validator
from .specs.reconcile import MANIFEST_OPTIONS
from .specs.shared import BLANK_PARAMETERS, HOST_OPTIONS

#: The minimum length of a fingerprint key, in bytes. A shorter one could be guessed.
MIN_KEY_LENGTH = 16

#: Free-form options, which have validators of their own. In an export, ``databases`` is only a list of names.
_VALIDATED_SEPARATELY = frozenset({*MANIFEST_OPTIONS, "passwords", "plan"})


def remove_unset(arguments: Mapping[str, Any], spec: Options) -> dict[str, Any]:
    """Return the arguments without the blank ones that count as omitted. ``read_params`` reports the others."""
    remaining = {}
    for name, value in arguments.items():
        if name in HOST_OPTIONS and value is None:
            remaining[name] = ""
        elif name in HOST_OPTIONS or not (is_blank(value) and spec.get(name, {}).get("may_be_blank")):
            remaining[name] = value
    return remaining


def read_params(arguments: Mapping[str, Any], spec: Options) -> tuple[dict[str, Any], list[Finding]]:
    """Validate and convert a task's arguments.

    Returns:
        The value of every option in ``spec``, with defaults for omitted and invalid ones, and all problems.
    """
    report = Report()
    known_names = list(spec)
    for option in spec.values():
        known_names += option.get("aliases", ())
    report_unknown_options(report, arguments, known_names)

    free_form = {name for name in _VALIDATED_SEPARATELY if name in spec and spec[name]["type"] != "list"}
    given = {}
    for name, value in arguments.items():
        if name in free_form and is_blank(value):
            report.add(name, *describe_blank(value, spec[name]))
        if name in known_names and name not in free_form:
            given[name] = value
    simple_options = {name: option for name, option in spec.items() if name not in free_form}
    fields = Validator(report).read_fields(given, {"options": simple_options})

    params = {}
    for name, option in spec.items():
        value = None
        if name in free_form:
            value = None if is_blank(arguments.get(name)) else arguments[name]
        elif fields is not None:
            value = fields[name]
        params[name] = _convert(value, option)
    _report_blank_parameters(report, params["connect_params"] or {})
    return params, report.problems


def _report_blank_parameters(report: Report, parameters: Mapping[str, Any]) -> None:
    for name, value in parameters.items():
        if is_blank(value) and name not in BLANK_PARAMETERS:
            report.add(join_path("connect_params", name), *describe_blank(value, {"type": "str"}))


def _convert(value: Any, option: Mapping[str, Any]) -> Any:
    if value is None:
        return option.get("default")
    if isinstance(value, tuple):
        return [item.value for item in value]
    if option["type"] == "path":
        return os.path.expanduser(os.path.expandvars(value))
    return value


def read_fingerprint_key(option: str | None, environment: Mapping[str, str]) -> tuple[bytes | None, list[Finding]]:
    """Return the key from the ``fingerprint_key`` option or the environment, and its problems. Empty means no key."""
    text = option
    path = "fingerprint_key"
    if not text:
        text = environment.get(KEY_VARIABLE)
        path = KEY_VARIABLE
    if not text:
        return None, []
    try:
        key = text.encode("utf-8")
    except UnicodeEncodeError:
        hint = "Encode a binary key as text, for example with | b64encode."
        return None, [Finding(path=path, message="is not valid Unicode text", hint=hint)]
    if len(key) < MIN_KEY_LENGTH:
        return None, [Finding(path=path, message=f"is shorter than {MIN_KEY_LENGTH} bytes")]
    return key, []
