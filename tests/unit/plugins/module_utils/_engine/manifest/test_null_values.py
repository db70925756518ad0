# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Delete the last item of each list and dictionary in the specification, after which YAML reads the key as null."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import ManifestInvalid
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.validation.options import Option, Options
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy

#: A valid manifest with an entry for each key to go into. Wherever the user chooses a dictionary's keys, it has "x".
MANIFEST = """
schemas: [{name: s}]
roles: [{name: app, temporary_access: {eligible: ann, max_duration: 1h}}]
memberships: [{role: staff, manage_logins: true}]
grants: [{role: app, privileges: SELECT, object: {type: table, schema: s, name: "t*", except: t1}}]
default_privileges: [{owner: app, grant: [{role: ann, privileges: SELECT, on_type: table}]}]
profiles: {x: {grants: [{privileges: SELECT, object: {type: table, name: "t*", except: t1}}]}}
retirements: [{role: old, reassign_owned_to: app}]
assertions: [{role: app, may_not: read, object: {schema: s}, allow: [{schema: s}]}]
"""

#: The keys for which omission means no items, although their documented default is not the word "none".
EMPTY_BY_DEFAULT = {
    "assertions[0].allow[0].except",
    "assertions[0].object",  # Like {}, it has no condition.
    "assertions[0].object.except",
    "assertions[0].only",
    "retirements[0].databases",
    "roles[0].security_labels",  # Like {}, it names no provider, and so changes no label.
    "roles[0].temporary_access",
    "schemas[0].keep_owner",
}


def walk(options: Options, prefix: str = "") -> Iterator[tuple[str, Option]]:
    """Yield each list and dictionary in a specification, with its path as messages show it."""
    for name, option in options.items():
        path = prefix + name
        if option["type"] in ("list", "dict"):
            yield path, option
        if option["type"] == "list":
            path += "[0]"
        yield from walk(option.get("options") or option.get("of_dict", {}), f"{path}.")
        yield from walk(option.get("values", {}), f"{path}.x.")


KEYS = dict(walk(SECTIONS))
ACCEPTED = [path for path, option in KEYS.items() if option.get("in_effect") == "none" or path in EMPTY_BY_DEFAULT]
REFUSED = [path for path in KEYS if path not in ACCEPTED]

OMITTED = object()


def set_value(path: str, value: Any) -> Any:
    """Return the manifest with a value at this path or, for ``OMITTED``, without the key."""
    manifest = holder = yaml.safe_load(MANIFEST)
    *parents, key = path.replace("[0]", ".0").split(".")
    for parent in parents:
        holder = holder[0 if parent == "0" else parent]
    holder[key] = value
    if value is OMITTED:
        del holder[key]
    return manifest


@pytest.mark.parametrize("path", REFUSED)
def test_null_is_refused_unless_omission_means_none(path: str, tmp_path: Path) -> None:
    """A new key that fails here needs ``not_null``, unless it is empty by default."""
    manifest = set_value(path, None)
    with pytest.raises(ManifestInvalid) as caught:
        read_policy(manifest)
    assert [problem.path for problem in caught.value.problems] == [path]

    before, after = yaml.safe_dump(manifest).split(" null")
    file = tmp_path / "access.yml"
    file.write_text(before + after, encoding="utf-8")
    with pytest.raises(ManifestInvalid) as caught:
        read_policy({"manifest": str(file)})
    (problem,) = caught.value.problems
    assert (problem.path, problem.file, problem.line) == (f"access.yml: {path}", str(file), len(before.splitlines()))


@pytest.mark.parametrize("path", ACCEPTED)
def test_null_that_means_none_counts_as_omitted(path: str) -> None:
    assert read_policy(set_value(path, None)) == read_policy(set_value(path, OMITTED))


def test_null_name_does_not_select_the_connected_database() -> None:
    with pytest.raises(ManifestInvalid) as caught:
        read_policy({"grants": [{"role": "app", "privileges": "CREATE", "object": {"type": "database", "name": None}}]})
    assert [problem.path for problem in caught.value.problems] == ["grants[0].object.name"]


def test_null_in_a_pgroles_file_counts_as_omitted(tmp_path: Path) -> None:
    def read_file(text: str) -> Policy:
        (tmp_path / "pgroles.yml").write_text(text, encoding="utf-8")
        return read_policy({"manifest": str(tmp_path / "pgroles.yml"), "manifest_format": "pgroles"})

    text = """
    roles: [{name: app, config: null}]
    profiles: {p: {grants: [{privileges: [USAGE], object: {type: schema, name: null}}], config: null}}
    schemas: [{name: s, profiles: [p]}]
    """
    with_nulls = read_file(text)
    without = read_file(text.replace(", config: null", "").replace(", name: null", ""))
    assert set(with_nulls.roles) == {"app", "s-p"}
    assert (with_nulls.roles, with_nulls.grants) == (without.roles, without.grants)
