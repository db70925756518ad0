# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Leave each key and option blank, as an unset variable does, or the deletion of a list's last item."""

from __future__ import annotations

from collections.abc import Iterator
from copy import deepcopy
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
roles: [{name: app, member_of: [{name: team}], temporary_access: {eligible: ann, max_duration: 1h}}]
memberships: [{role: staff, manage_logins: true, members: [{name: ann}]}]
grants: [{role: app, privileges: SELECT, object: {type: table, schema: s, name: "t*", except: t1}}]
default_privileges: [{owner: app, grant: [{role: ann, privileges: SELECT, on_type: table}]}]
profiles: {x: {grants: [{privileges: SELECT, object: {type: table, name: "t*", except: t1}}]}}
retirements: [{role: old, reassign_owned_to: app, databases: {x: {reassign_owned_to: ann}}}]
assertions: [{role: app, may_not: read, object: {schema: s}, allow: [{schema: s}]}]
"""

#: The assertions that replace the one above for the keys that it cannot have.
ASSERTIONS = {
    "may": {"only": ["app"], "may": "read"},
    "is": {"only": ["app"], "is": "superuser"},
    "only[0]": {"only": [{"name": "app", "until": "2090-01-01"}], "may": "read"},
    "must": {"role": "app", "must": "read"},
    "tables_have": {"tables_have": "row_security"},
}

#: The last parts of the paths of the keys whose omission neither grants more, destroys more nor checks less.
HARMLESS = (
    *(".comment", ".reason", ".if_exists", "retirements[0].terminate_sessions"),
    *("assertions[0].allow", "assertions[0].object", "assertions[0].object.except", "assertions[0].only"),
)


def walk(options: Options, prefix: str = "") -> Iterator[tuple[str, Option]]:
    """Yield each key of a specification, with its path as messages show it."""
    for name, option in options.items():
        path = prefix + name
        yield path, option
        if option["type"] == "list":
            path += "[0]"
        yield from walk(option.get("options") or option.get("of_dict", {}), f"{path}.")
        yield from walk(option.get("values", {}), f"{path}.x.")


KEYS = dict(walk(SECTIONS))
ACCEPTED = [path for path in KEYS if path.endswith(HARMLESS) or path in ("profiles", "retirements")]
REFUSED = [path for path in KEYS if path not in ACCEPTED]

OMITTED = object()


def set_value(path: str, value: Any) -> Any:
    """Return the manifest with a value at this path or, for ``OMITTED``, without the key."""
    manifest = holder = yaml.safe_load(MANIFEST)
    for part, assertion in ASSERTIONS.items():
        if f"{path}.".startswith(f"assertions[0].{part}."):
            manifest["assertions"] = [deepcopy(assertion)]
    *parents, key = path.replace("[0]", ".0").split(".")
    for parent in parents:
        holder = holder[0 if parent == "0" else parent]
    holder[key] = value
    if value is OMITTED:
        del holder[key]
    return manifest


@pytest.mark.parametrize("path", REFUSED)
def test_null_is_refused(path: str, tmp_path: Path) -> None:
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


@pytest.mark.parametrize("path", REFUSED)
def test_empty_string_is_refused(path: str) -> None:
    with pytest.raises(ManifestInvalid) as caught:
        read_policy(set_value(path, ""))
    assert [problem.path for problem in caught.value.problems] == [path]


@pytest.mark.parametrize("path", ACCEPTED)
def test_harmless_null_counts_as_omitted(path: str) -> None:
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
