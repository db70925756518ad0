# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Export random databases, and check that applying the manifest changes nothing.

The number of examples is the same as in ``test_reconcile.py``.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml
from hypothesis import given, note
from hypothesis import strategies as st

from tests.support import oracle
from tests.support.harness import Cluster, Database, Runner
from tests.support.harness.database import list_export_warnings
from tests.support.properties import Trial, examples
from tests.support.strategies import (
    DEFAULT_KEYWORD,
    PRIVILEGES,
    ROLES,
    SCHEMAS,
    Case,
    DatabaseBuilder,
    quote,
    quote_grantee,
)


@st.composite
def databases(draw: st.DrawFn, version: int) -> Case:
    """Draw a random database in which some roles have the same privileges on all existing and future objects."""
    world = DatabaseBuilder(draw, version)
    world.make_roles()
    world.make_memberships()
    world.make_schemas()
    world.make_objects()
    for schema in world.schemas:
        if draw(st.booleans()):
            world.setup.append(f"CREATE TABLE {quote(schema)}.serial (a serial, b text)")
    if draw(st.booleans()):
        world.make_others()
        world.make_grants("")
        world.make_foreign_grants()
    world.make_defaults(2)
    for _number in range(draw(st.integers(0, 4))):
        _grant_on_all(draw, world)
    for schema in world.schemas:
        if draw(st.booleans()):
            world.setup.append(f"CREATE TABLE {quote(schema)}.later (a serial)")
    world.make_grants("", 3)
    return Case(world.setup, {}, {})


def _grant_on_all(draw: st.DrawFn, world: DatabaseBuilder) -> None:
    schema = quote(draw(st.sampled_from(world.schemas)))
    grantee = world.draw_grantee()
    creators = draw(st.lists(st.sampled_from(["postgres", *world.roles]), max_size=3, unique=True))
    if draw(st.booleans()):
        world.setup.append(f"GRANT USAGE ON SCHEMA {schema} TO {quote_grantee(grantee)}")
    for kind in draw(
        st.lists(st.sampled_from(["table", "table", "sequence", "function", "type"]), min_size=1, max_size=2)
    ):
        words = ", ".join(draw(st.lists(st.sampled_from(PRIVILEGES[kind]), min_size=1, max_size=3, unique=True)))
        option = " WITH GRANT OPTION" if grantee != "PUBLIC" and draw(st.integers(0, 5)) == 5 else ""
        on = DEFAULT_KEYWORD[kind]
        if kind != "type":
            world.setup.append(f"GRANT {words} ON ALL {on} IN SCHEMA {schema} TO {quote_grantee(grantee)}{option}")
        for creator in creators:
            world.setup.append(
                f"ALTER DEFAULT PRIVILEGES FOR ROLE {quote(creator)} IN SCHEMA {schema}"
                f" GRANT {words} ON {on} TO {quote_grantee(grantee)}{option}"
            )


def _matches_any(db: Database, options: dict[str, Any], option: str) -> bool:
    """Return whether the option's patterns match anything."""
    query = {
        "roles": "SELECT FROM pg_roles WHERE rolname LIKE ANY (%s)",
        "schemas": "SELECT FROM pg_namespace WHERE nspname LIKE ANY (%s) AND nspname NOT LIKE 'pg\\_%%'",
    }[option]
    escaped = [pattern.replace("\\", "\\\\").replace("%", "\\%").replace("_", "\\_") for pattern in options[option]]
    return bool(db.query(query, [pattern.replace("*", "%") for pattern in escaped]))


_ROLES = st.lists(st.sampled_from([*ROLES, "a*", "*o*"]), min_size=1, max_size=3, unique=True)
_SCHEMAS = st.lists(st.sampled_from([*SCHEMAS, "p*"]), min_size=1, max_size=3, unique=True)


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@examples(1.5)
@given(data=st.data())
def test_run_with_an_export_changes_nothing(
    server: Cluster, runner: Runner, data: st.DataObject, tmp_path_factory: Any
) -> None:
    directory: Path = tmp_path_factory.mktemp("export")
    case = data.draw(databases(server.version))
    options: dict[str, Any] = data.draw(
        st.fixed_dictionaries(
            {}, optional={"roles": _ROLES, "schemas": _SCHEMAS, "ignore_roles": _ROLES, "wildcards": st.just(True)}
        )
    )
    reader = data.draw(st.booleans())
    with Trial(case, server, runner) as trial:
        if reader:
            # The export also reads the state store, in a database that the case may have closed.
            connect = f"GRANT CONNECT ON DATABASE {trial.db.name}, postgres TO reader"
            trial.db.sql("CREATE ROLE reader LOGIN CREATEROLE", connect)
            options["login_user"] = "reader"
        note(f"export: {options}")
        # Only a filter that matches nothing is refused.
        idle = [
            option
            for option in ("roles", "schemas")
            if option in options and not _matches_any(trial.db, options, option)
        ]
        if idle:
            refused = trial.db.run_export(**options)
            assert (refused.failed, refused.error_code) == (True, "object_missing")
            assert [problem["path"] for problem in refused.problems] == sorted(idle, reverse=True)
            for option in idle:
                del options[option]
        result = trial.db.run_export(**options)
        assert not result.failed, f"{result.msg}\n{result.text}\n{result.planned_sql}"
        note(result["yaml"])
        assert yaml.safe_load(result["yaml"]) == result["manifest"]
        assert trial.db.run_export(**options)["yaml"] == result["yaml"]
        before = oracle.read_catalog(trial.db.connection)
        file = directory / "access.yml"
        file.write_text(result["yaml"], encoding="utf-8")
        by_file: dict[str, Any] = {"manifest": [str(file)]}
        runs: list[dict[str, Any]] = [result["manifest"] or {"roles": []}]
        if result["manifest"]:
            runs.append(by_file)
        for manifest in runs:
            for user in sorted({"postgres", options.get("login_user", "postgres")}):
                again = trial.db.reconcile(manifest, login_user=user)
                assert not again.failed, f"{again.msg}\n{again.text}\n{again.planned_sql}"
                assert (again.sql, again.suppressed_revoke_count) == ([], 0)
                warnings = list_export_warnings(again)
                if user == "reader" and server.version >= 16:
                    # It did not create the roles, so it lacks ADMIN OPTION on them.
                    for finding in again.find_findings("roles_unmanageable"):
                        query = "SELECT pg_has_role('reader', r, 'MEMBER WITH ADMIN OPTION') FROM unnest(%s::name[]) r"
                        assert set(trial.db.query(query, finding["roles"])) == {(False,)}, finding
                        warnings = [text for text in warnings if finding["message"] not in text]
                for finding in again.find_findings("superuser_code_exposed"):
                    # No entry can name a function "*", so the export cannot confirm that it is meant to be exposed.
                    if all(label.startswith("function ") and ".*(" in label for label in finding["objects"]):
                        warnings = [text for text in warnings if finding["message"] not in text]
                assert warnings == []
        assert oracle.read_catalog(trial.db.connection) == before
        if not options.keys() - {"login_user"}:
            exported = {entry["name"] for entry in result["manifest"].get("roles", ())}
            skipped = {each["role"] for each in result["not_exported"] if each["reason"] == "name"}
            assert set(before.roles) - {"postgres"} - exported - skipped <= {
                name for name in before.roles if name.startswith("pg_")
            }
