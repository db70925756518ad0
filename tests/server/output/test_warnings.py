# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that check mode and the apply give the same few, documented warnings, and that results stay small."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.output_files import OutputFiles

#: These tests do not depend on the server version.
ONE = pytest.mark.versions(min=18)

#: The size limit for a result, including what Ansible adds.
LARGEST = 500_000


def get_warnings(db: Database, result: Result) -> list[str]:
    """Return the warnings without their leading server address."""
    start = f"{db.name}@{db.server.socket_directory}:{db.server.port}: "
    assert all(text.startswith(start) for text in result.warnings), result.warnings
    texts = [text.removeprefix(start) for text in result.warnings]
    # The harness checks that the code of each finding is documented.
    messages = [item["message"] for item in result.findings if item["severity"] == "warning"]
    messages.append("more warnings with the code")
    assert [text for text in texts if not any(message in text for message in messages)] == []
    return texts


def run_both(db: Database, manifest: Any, **options: Any) -> list[str]:
    """Check that check mode and the apply have the same warnings, and return them.

    With ``approve``, check mode approves the guarded plan too, and so does not warn about them.
    """
    digests = [db.reconcile(manifest, check=True, **options).plan_digest] if options.get("approve") else []
    predicted = get_warnings(db, db.reconcile(manifest, check=True, pg_access_approve=digests, **options))
    result = db.reconcile(manifest, **options)
    assert not result.failed, result
    assert get_warnings(db, result) == predicted
    return predicted


SETUP = """
CREATE ROLE x; CREATE ROLE y; CREATE ROLE g; CREATE ROLE o; CREATE ROLE was LOGIN; CREATE ROLE stopped LOGIN; CREATE SCHEMA s AUTHORIZATION o;
CREATE TABLE s.t (a int, b int); GRANT SELECT, INSERT ON s.t TO x; GRANT UPDATE (a, b) ON s.t TO x; GRANT USAGE ON SCHEMA s TO y;
ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO x; GRANT g TO y; GRANT g TO was WITH ADMIN OPTION;
"""
WANT = """
roles: [{name: was}, {name: stopped, login: false}, {name: g}, {name: o}]
schemas: [{name: s, owner: o}]
memberships: [{role: g, members: [{name: was}]}]
"""
OMITTED = (
    'role "was" loses LOGIN because the manifest omits login. Set login: true to keep it, or login: false to confirm.'
)
MEANT = 'role "stopped" loses LOGIN because the manifest sets login: false'


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, [OMITTED, MEANT]),
        ({"reconciliation_mode": "adopt"}, [OMITTED, MEANT]),
        ({"ignore_roles": "*"}, [OMITTED, MEANT]),
        ({"reconciliation_mode": "additive"}, []),
    ],
    ids=["default", "adopt", "keep", "additive"],
)
def test_lost_login_causes_a_warning(db: Database, options: dict[str, Any], expected: list[str]) -> None:
    db.sql(SETUP)
    assert run_both(db, WANT, approve=True, **options) == expected
    assert get_warnings(db, db.reconcile(WANT, **options)) == []


@pytest.mark.smoke
def test_warnings_name_their_database(db: Database) -> None:
    db.sql("CREATE ROLE r LOGIN")
    (warning,) = db.reconcile("roles: [{name: r, login: false}]", check=True).warnings
    assert warning.startswith(f"{db.name}@{db.server.socket_directory}:{db.server.port}:")


@ONE
def test_hostile_names_are_escaped_in_every_message(db: Database, output: OutputFiles) -> None:
    """A role name must not clear the screen, start a new line or reverse the text direction."""
    evil = "\x1b[2J\u202egnp\x9b" + ("\nok: [db]" if db.version < 19 else "")
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t ()", f'CREATE ROLE "{evil}" LOGIN; GRANT SELECT ON s.t TO "{evil}"')
    db.sql(f'GRANT USAGE ON SCHEMA s TO "{evil}"')
    options: dict[str, Any] = {"approve": True, "diff": True, "output_dir": output.output_dir}
    planned = db.reconcile("schemas: [{name: s}]", check=True, **options)
    failed = db.reconcile("schemas: [{name: s}]", max_revokes=0, **options)
    assert planned.sql and planned.warnings and failed.failed
    lines = [
        *planned.sql,
        *planned.warnings,
        *failed.msg.splitlines(),
        *(problem["message"] for problem in failed.problems),
        *failed.planned_sql,
    ]
    lines += [*planned.diff[0]["before"].splitlines(), *output.plan.read_text().split("\n")]
    assert [line for line in lines if not line.isprintable()] == []
    assert sum("202e" in line.lower() for line in lines) >= 5


@ONE
def test_check_mode_reports_what_a_guard_would_stop(db: Database) -> None:
    db.sql(SETUP, "ALTER ROLE x LOGIN; GRANT USAGE ON SCHEMA s TO x")
    db.connect(user="x")
    guarded = get_warnings(db, db.reconcile(WANT, check=True, max_revokes=1))
    assert [text for text in guarded if "an apply would fail here: undeclared roles will lose access: x" in text]
    assert [text for text in guarded if "an apply would fail here: max_revokes" in text]


@ONE
def test_many_warnings_of_one_kind_end_with_a_count(db: Database) -> None:
    names = [f"u{number}" for number in range(10, 60)]
    db.sql(*(f"CREATE ROLE {name} LOGIN CONNECTION LIMIT 3" for name in names))
    texts = run_both(db, {"roles": [{"name": name} for name in names]}, approve=True)
    assert len(texts) == 42
    assert texts[19].startswith('role "u29" loses LOGIN')
    assert texts[20] == '30 more warnings with the code "login_lost"'
    assert texts[21].startswith('role "u10" gains access through omitted attributes: connection_limit is removed')
    assert texts[41] == '30 more warnings with the code "attributes_omitted"'


# ---- size


@pytest.mark.slow(ci=False)
@ONE
def test_result_for_thousands_of_managed_schemas_is_truncated(db: Database) -> None:
    """`summary.managed` is truncated as well, and says how many items were omitted."""
    count = 6000
    db.sql(
        f"CREATE ROLE r; DO $$BEGIN FOR i IN 1 .. {count} LOOP "
        "EXECUTE format('CREATE SCHEMA a_schema_with_a_name_that_is_about_as_long_as_it_may_be_%s', i); END LOOP; END$$"
    )
    names = [f"a_schema_with_a_name_that_is_about_as_long_as_it_may_be_{number}" for number in range(1, count + 1)]
    grants = [{"role": "r", "privileges": "USAGE", "object": {"type": "schema", "name": names}}]
    manifest = {"roles": [{"name": "r"}], "schemas": [{"name": names}], "grants": grants}
    predicted = db.reconcile(manifest, check=True, diff=True)
    result = db.reconcile(manifest, diff=True)
    again = db.reconcile(manifest)
    for each in (predicted, result, again):
        assert len(json.dumps(each)) < LARGEST
        assert each.counts["grants"]["granted"] == (0 if each is again else count)
        managed = each.counts["managed"]
        if each is again:
            continue
        assert each.truncated is True
        kept = [name for name in managed if name.startswith("schema ")]
        assert 100 < len(kept) < count
        assert set(managed) - set(kept) == {f"and {count - len(kept)} more"}
        assert all(managed[name] for name in kept)
    assert predicted.plan_digest == result.plan_digest
    assert predicted.counts == result.counts


@ONE
def test_result_for_thousands_of_skipped_changes_is_truncated(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s")
    db.sql(
        """DO $$BEGIN FOR i IN 1 .. 1400 LOOP
        EXECUTE format('CREATE ROLE a_role_%1$s; CREATE TABLE s.a_table_%1$s ()', LONG || i);
        EXECUTE format('GRANT SELECT ON s.a_table_%1$s TO a_role_%1$s', LONG || i);
        END LOOP; END$$""".replace("LONG", "'with_a_name_that_is_about_as_long_as_it_may_be_'")
    )
    result = db.reconcile("roles: [{name: r}]\nschemas: [{name: s}]", reconciliation_mode="additive")
    assert result.truncated is True
    assert 100 < len(result.skipped_changes) < 1400
    assert len(json.dumps(result)) < LARGEST
    # Only a count remains of the omitted items. A failed result is small too.
    failed = db.reconcile("roles: [{name: r}]\nschemas: [{name: s}]", max_revokes=10)
    assert failed.error_code == "plan_too_large"
    assert len(json.dumps(failed)) < LARGEST


NOTHING = "the manifest is empty, so this run manages nothing"


@pytest.mark.parametrize(
    ("manifest", "warns"),
    [
        ({}, True),
        ({"roles": []}, True),
        ({"roles": [], "grants": []}, True),
        ({"ignore_roles": ["x_*"]}, True),
        ({"role_pattern": "{schema}_{profile}", "profiles": {"read": {}}}, True),
        ({"schemas": [{"name": "s"}]}, False),
        ({"retirements": [{"role": "gone"}]}, False),
    ],
)
def test_empty_manifest_causes_a_warning(db: Database, manifest: dict[str, Any], warns: bool) -> None:
    db.sql("CREATE SCHEMA s")
    for check in (True, False):
        result = db.reconcile(manifest, check=check)
        assert not result.failed and not result.changed, result
        assert [text for text in result.get("warnings", []) if text.endswith(NOTHING)] == result.get("warnings", [])
        assert bool(result.get("warnings")) == warns
