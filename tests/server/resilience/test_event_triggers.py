# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report event triggers that change privileges while a plan runs."""

from __future__ import annotations

import pytest

from tests.support.harness import Database

MANIFEST = """
roles: [{name: app}]
schemas: [{name: inventory}]
grants:
  - {role: app, privileges: [USAGE], object: {type: schema, name: inventory}}
"""


@pytest.mark.smoke
def test_event_trigger_that_grants_on_new_schemas_is_reported(db: Database) -> None:
    db.sql(
        "CREATE ROLE auditor",
        """CREATE FUNCTION public.for_auditors() RETURNS event_trigger LANGUAGE plpgsql AS $$
        DECLARE made record;
        BEGIN
            FOR made IN SELECT * FROM pg_event_trigger_ddl_commands() LOOP
                EXECUTE format('GRANT USAGE ON SCHEMA %s TO auditor', made.object_identity);
            END LOOP;
        END $$""",
        "CREATE EVENT TRIGGER \"For auditors\" ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA')"
        " EXECUTE FUNCTION public.for_auditors()",
        # Neither of these runs.
        "CREATE EVENT TRIGGER of_tables ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION for_auditors()",
        "CREATE EVENT TRIGGER off ON ddl_command_end EXECUTE FUNCTION for_auditors(); ALTER EVENT TRIGGER off DISABLE",
    )
    result = db.fails(MANIFEST, "not_converged", 'event trigger "For auditors"', "Declare", check_too=False)
    assert "fault" not in result.text
    assert "of_tables" not in result.text
    assert "off" not in result.text
    assert [(problem["role"], problem["object"]) for problem in result.problems] == [("auditor", "schema inventory")]
    manifest = MANIFEST.replace("{name: app}", "{name: app}, {name: auditor, external: true}")
    db.converge(manifest + "  - {role: auditor, privileges: [USAGE], object: {type: schema, name: inventory}}")


@pytest.mark.smoke
def test_event_trigger_without_privileges_is_reported(db: Database) -> None:
    """Its function runs with the privileges of the current role, which here is the table's owner."""
    db.sql(
        "CREATE ROLE o; CREATE SCHEMA s AUTHORIZATION o; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; "
        "CREATE SCHEMA audit; CREATE TABLE audit.log (tag text); CREATE ROLE r",
        "CREATE FUNCTION public.note() RETURNS event_trigger LANGUAGE plpgsql AS "
        "'BEGIN INSERT INTO audit.log VALUES (tg_tag); END'",
        "CREATE EVENT TRIGGER audit ON ddl_command_end EXECUTE FUNCTION public.note()",
    )
    options = db.create_admin("o")
    db.sql("GRANT o TO adm" + (" WITH SET TRUE" if db.version >= 16 else ""))
    entry = {"role": "r", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": "t"}}
    failed = db.fails(
        {"roles": [{"name": "r"}], "grants": [entry]}, "insufficient_privilege", check_too=False, **options
    )
    assert "event trigger audit, which fires for this statement" in failed.hint
