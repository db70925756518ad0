# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Set up and run the cases in tests/data/safety_rules.yml, which describes their keys."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import yaml

from tests.support.harness import Database, Result
from tests.support.paths import CHECKOUT

_CLUSTER = """
    CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE readers; CREATE ROLE team; CREATE ROLE parent;
    CREATE ROLE owner; CREATE ROLE old; CREATE ROLE app; ALTER DATABASE @DB OWNER TO owner;
    CREATE SCHEMA s AUTHORIZATION owner; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO owner;
    GRANT USAGE ON SCHEMA s TO readers; GRANT SELECT ON s.t TO readers
"""

#: The sections that go into the manifest of the database in a task with ``databases``.
_LOCAL_SECTIONS = ("schemas", "grants", "default_privileges", "assertions", "ignore_schemas")


@dataclass(frozen=True)
class Case:
    """A route or a near miss, with the keys of its rule. ``names`` is None for a near miss."""

    section: str
    id: str
    names: list[str] | None = None
    says: str = ""
    code: str = ""
    action: str = ""
    sql: str = ""
    applied: dict[str, Any] | None = None
    active: dict[str, str] | None = None
    then: str = ""
    sessions: list[str] = field(default_factory=list)
    sessions_elsewhere: list[str] = field(default_factory=list)
    hba: str = ""
    manifest: dict[str, Any] = field(default_factory=dict)
    options: dict[str, Any] = field(default_factory=dict)
    request: dict[str, Any] | None = None
    admins: tuple[str, ...] = ("createrole", "superuser")
    tasks: tuple[str, ...] = ("login_db", "databases")
    versions: str = "all"


def read_cases() -> Iterator[Case]:
    """Yield every route and near miss."""
    text = (CHECKOUT / "tests/data/safety_rules.yml").read_text(encoding="utf-8")
    for section, rules in yaml.safe_load(text).items():
        for title, rule in rules.items():
            routes, near_misses = rule.pop("routes"), rule.pop("near_misses", {})
            for name, row in routes.items():
                yield Case(section, _make_id(title, name), **_merge(rule, row))
            for name, row in near_misses.items():
                yield Case(section, _make_id(title, f"not {name}"), **{**_merge(rule, row), "names": None})


def _make_id(*titles: str) -> str:
    return "-".join(re.sub(r"\W+", "_", title) for title in titles)


def _merge(rule: dict[str, Any], row: dict[str, Any]) -> dict[str, Any]:
    keys = {**rule, **row, "sql": f"{rule.get('sql', '')}; {row.get('sql', '')}"}
    for key in ("manifest", "options", "request"):
        if key in rule and key in row:
            keys[key] = {**rule[key], **row[key]}
    return keys


class Scene:
    """A cluster in the state that a case starts from."""

    def __init__(self, db: Database, case: Case, admin: str) -> None:
        self._db = db
        self._case = case
        db.sql(f"{_CLUSTER}; {case.sql}".replace("@DB", db.name))
        self._login = _hand_over(db, case) if admin == "createrole" else {}
        if case.applied is not None:
            applied = db.reconcile(case.applied or case.manifest, approve=True, **self._login)
            assert not applied.failed, applied.text
        if case.active is not None:
            granted = db.temporary_access(case.applied, duration="1h", reason="test", **case.active, **self._login)
            assert granted.changed, granted.text
        db.sql(case.then)
        for name in case.sessions:
            db.connect(name)
        for name in case.sessions_elsewhere:
            db.connect(name, dbname="template1")  # The cluster part connects to postgres.

    def run(self, task: str, **more: Any) -> Result:
        """Run the case's task, either with ``login_db`` or with ``databases``."""
        case = self._case
        manifest = dict(case.manifest)
        options = {**self._login, **case.options, **more}
        if task == "databases":
            own = {section: manifest.pop(section) for section in _LOCAL_SECTIONS if section in manifest}
            # With an exclusion, even a single database gets a cluster part.
            options.update(login_db=None, databases={self._db.name: own}, exclude_databases=["postgres"])
        with replacing_hba(self._db, case.hba):
            if case.request is not None:
                return self._db.temporary_access(manifest, **case.request, **options)
            return self._db.reconcile(manifest, **options)


def _hand_over(db: Database, case: Case) -> dict[str, Any]:
    """Create a CREATEROLE login that could have set up the case, and return its options."""
    query = "SELECT rolname FROM pg_roles WHERE NOT rolsuper AND (oid >= 16384 OR rolname = ANY(%s))"
    # pg_database_owner cannot be granted.
    predefined = [name for name in re.findall(r"pg_\w+", str(case)) if name != "pg_database_owner"]
    roles = [name for (name,) in db.query(query, predefined)]
    edges = db.edges()
    login = db.create_admin(*roles)
    acting = "GRANT owner, old, app, pg_signal_backend, pg_read_all_stats TO adm"
    if db.version < 16:
        db.sql(acting)
        return login
    db.sql(f"{acting} WITH INHERIT TRUE, SET TRUE")
    for group, member, _grantor, admin, inherit, can_set in edges:
        if group in roles:
            options = f"ADMIN {admin}, INHERIT {inherit}, SET {can_set}"
            db.sql(f"REVOKE {group} FROM {member}; GRANT {group} TO {member} WITH {options} GRANTED BY adm")
    return login


@contextmanager
def replacing_hba(db: Database, rules: str) -> Iterator[None]:
    """Replace pg_hba.conf if there are rules. The server does not reload it, but pg_hba_file_rules shows the file."""
    path = db.server.directory / "data" / "pg_hba.conf"
    original = path.read_text()
    path.write_text(rules.replace("; ", "\n") or original)
    try:
        yield
    finally:
        path.write_text(original)
