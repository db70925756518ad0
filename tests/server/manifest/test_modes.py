# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check what each mode grants, revokes and skips."""

from __future__ import annotations

import re

import pytest
import yaml

from tests.support import surplus
from tests.support.harness import Database
from tests.support.mode_scenario import SURPLUS, WANT

pytestmark = pytest.mark.smoke


def test_additive_mode_never_revokes(db: Database) -> None:
    db.sql(SURPLUS)
    before = db.snapshot()
    result = db.converge(WANT, reconciliation_mode="additive")
    assert not result.find_statements(r"\bREVOKE\b|\bDROP\b|OWNER TO|\bRESET\b|^ALTER ROLE|^COMMENT")
    after = db.snapshot()
    # All existing ACL entries, attributes, memberships and owners remain.
    for key, value in before.items():
        if value.endswith("}"):
            assert (
                set(re.findall(r"[^{},]+", value)) <= set(re.findall(r"[^{},]+", after[key])) or key == "relation s.t"
            ), key
        elif not value.endswith("NULL"):
            assert after[key] == value, key
    assert "r=arw/w" not in str(db.acl("s.t"))
    assert "r=arw/postgres" in (db.acl("s.t") or ())
    # Everything that was missing has been added.
    assert db.members("g") == {"x", "a", "n"}
    assert "n=U/w" in (db.acl("s", "schema") or ())
    assert db.defaults()[("z", "s2", "r")] == {"n=r/z"}
    assert db.attribute("n", "rolcanlogin") is True
    reasons = {change["reason"] for change in result.skipped_changes}
    assert "mode" in reasons
    assert {change["role"] for change in result.find_skipped(reason="mode")} >= {"r", "x", "a"}


def test_additive_mode_sends_only_additions(db: Database) -> None:
    """Verified in the server log, on a database with every kind of drift that the other modes would revoke."""
    db.sql(surplus.SURPLUS.replace("@DB", db.name))
    more = """
        roles: [{name: fresh, login: true, comment: new, config: {work_mem: 1MB}, password: some-new-secret}]
        memberships: [{role: g, members: [{name: fresh, admin: true}, {name: a, inherit: true}]}]
        schemas: [{name: s3, owner: fresh}]
        grants: [{role: fresh, privileges: [SELECT], object: {type: table, schema: s, name: "*"}, with_grant_option: true}]
        default_privileges: [{owner: w, schema: s, grant: [{role: fresh, privileges: [SELECT], on_type: table}]}]
    """
    sections = yaml.safe_load(surplus.WANT)
    for name, entries in yaml.safe_load(more).items():
        sections[name] = [*sections.get(name, []), *entries]
    sections["memberships"] = [{"role": "g", "members": [{"name": "a"}, {"name": "fresh", "admin": True}]}]
    with db.statements() as sent:
        result = db.reconcile(sections, reconciliation_mode="additive", **surplus.KEY)
    assert not result.failed, result
    for statements in (sent, result.sql):
        text = "\n".join(line for line in statements if not re.match(r"\s*(SELECT|WITH)\b", line))
        assert "GRANT SELECT" in text
        assert not re.search(r"\bDROP\b|OWNER TO|\bRESET\b|NOLOGIN|NOSUPERUSER", text)
        assert [line for line in statements if re.search(r"\bREVOKE\b", line)] == []
        altered = [line for line in statements if re.search(r"(ALTER|COMMENT ON) ROLE", line)]
        assert altered and all('"fresh"' in line for line in altered)
    # The skipped changes are exactly those that the strictest mode would make. A second run changes nothing and reports
    # them again.
    again = db.changes_nothing(sections, reconciliation_mode="additive", **surplus.KEY)
    assert again.skipped_changes == result.skipped_changes
    assert {change["change"] for change in result.find_skipped(reason="mode")} == {
        "alter_role",
        "alter_schema_owner",
        "grant_default_privilege",
        "revoke",
        "revoke_default_privilege",
        "revoke_membership",
    }


def test_undeclared_role_keeps_its_own_attributes_and_objects(db: Database) -> None:
    """It only loses privileges on managed objects."""
    db.sql(
        "CREATE ROLE r; CREATE ROLE o; CREATE ROLE group_of_x; CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (a int)",
        "CREATE ROLE x CREATEDB CONNECTION LIMIT 4 VALID UNTIL '2090-01-01 UTC' PASSWORD 'theirs'; GRANT group_of_x TO x",
        "COMMENT ON ROLE x IS 'theirs'; ALTER ROLE x SET work_mem = '1MB'; CREATE TABLE public.own (a int)",
        "ALTER TABLE public.own OWNER TO x; GRANT SELECT ON public.own TO r",
        "GRANT SELECT ON s.t TO x WITH GRANT OPTION; GRANT UPDATE (a) ON s.t TO x, r; GRANT USAGE ON SCHEMA s TO x",
        "ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO x, r",
    )

    def own() -> dict[str, str]:
        kept = ("role x", "setting", "membership group_of_x", "relation own", "relation public.own")
        return {key: value for key, value in db.snapshot().items() if key.startswith(kept)}

    before = own()
    assert len(before) == 4
    manifest = "roles: [{name: r}, {name: o}]\nschemas: [{name: s, owner: o}]"
    result = db.converge(manifest, reconciliation_mode="adopt", approve=True)
    assert own() == before
    assert [(item["role"], item["reason"]) for item in result.skipped_changes] == [
        ("o", "other_owner"),
        ("r", "unmanaged_privilege"),
    ]
    assert not result.find_statements("DROP|ALTER ROLE|COMMENT")
    assert {entry.partition("=")[0] for entry in db.acl("s.t") or ()} == {"postgres"}
    assert db.column_acl("s.t", "a") in (None, set())
    assert db.defaults() == {}


def test_adopt_revokes_privileges_but_drops_nothing(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE x LOGIN CREATEDB; CREATE SCHEMA s; CREATE TABLE s.t (a int); "
        "GRANT ALL ON s.t TO r, x"
    )
    manifest = "roles: [{name: r}]\nschemas: [{name: s}]\ngrants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]"
    attributes = db.query("SELECT * FROM pg_roles WHERE rolname = 'x'")
    kept = db.converge(manifest, reconciliation_mode="adopt", ignore_roles="*")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres", f"x={db.full}/postgres"}
    assert not kept.find_statements("REVOKE.*x")
    db.converge(manifest, reconciliation_mode="adopt")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres"}
    assert db.query("SELECT * FROM pg_roles WHERE rolname = 'x'") == attributes
