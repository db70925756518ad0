# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Set role attributes: limits, expiry, comments and settings. Omitted attributes get PostgreSQL's defaults."""

from __future__ import annotations

import json

import pytest

from tests.support.harness import UNCONNECTED, Database


@pytest.mark.parametrize("want", ["{name: r}", "{name: r, connection_limit: -1}"])
def test_omitted_connection_limit_means_unlimited(db: Database, want: str) -> None:
    db.sql("CREATE ROLE r CONNECTION LIMIT 5")
    result = db.converge(f"roles: [{want}]")
    assert len(result.sql) == 1
    assert result.find_statements("CONNECTION LIMIT +-1")
    assert db.attribute("r", "rolconnlimit") == -1


def test_connection_limit_zero_is_kept(db: Database) -> None:
    db.converge("roles: [{name: r, connection_limit: 0}]")
    assert db.attribute("r", "rolconnlimit") == 0
    db.sql("ALTER ROLE r CONNECTION LIMIT 4")
    db.converge("roles: [{name: r, connection_limit: 0}]")
    assert db.attribute("r", "rolconnlimit") == 0


@UNCONNECTED
@pytest.mark.parametrize("limit", [-2, 99999999999, "many", True, 1.5])
def test_invalid_connection_limits_are_refused(db: Database, limit: object) -> None:
    db.rejects({"roles": [{"name": "r", "connection_limit": limit}]}, "roles[0].connection_limit")


def test_connection_limit_can_change_between_any_values(db: Database) -> None:
    limits = (-1, 0, 1, 2147483647)
    pairs = {f"r{have}to{limit}": (have, limit) for have in (None, *limits) for limit in limits}
    for name, (have, _limit) in pairs.items():
        if have is not None:
            db.sql(f'CREATE ROLE "{name}" CONNECTION LIMIT {have}')
    result = db.converge(
        {"roles": [{"name": name, "connection_limit": limit} for name, (_have, limit) in pairs.items()]}
    )
    assert len(result.sql) == len(pairs) - len(limits)
    for name, (_have, limit) in pairs.items():
        assert db.attribute(name, "rolconnlimit") == limit


@pytest.mark.parametrize("want", ["{name: r}", "{name: r, password_valid_until: infinity}"])
@pytest.mark.parametrize("have", ["'infinity'", "'-infinity'", None, "'2020-01-01 00:00:00+00'"])
def test_infinity_removes_an_expiry(db: Database, want: str, have: str | None) -> None:
    db.sql("CREATE ROLE r" + (f" VALID UNTIL {have}" if have else ""))
    result = db.converge(f"roles: [{want}]")
    assert len(result.sql) == (0 if have in (None, "'infinity'") else 1)
    assert db.value("SELECT coalesce(rolvaliduntil, 'infinity') = 'infinity' FROM pg_roles WHERE rolname = 'r'") is True


@pytest.mark.parametrize(
    "value",
    ["2090-01-31T23:59:59+01:00", "2090-01-31T22:59:59Z", "2090-01-31 22:59:59.000001+00", "2090-01-31T17:59:59-05"],
)
def test_expiry_does_not_depend_on_the_sessions_time_zone(db: Database, value: str) -> None:
    db.sql(
        "CREATE ROLE ex SUPERUSER LOGIN; ALTER ROLE ex SET DateStyle = 'SQL, DMY'; "
        "ALTER ROLE ex SET TimeZone = 'Asia/Tokyo'"
    )
    result = db.converge({"roles": [{"name": "r", "password_valid_until": value}]}, login_user="ex")
    assert result.changed
    assert db.value("SELECT rolvaliduntil = %s::timestamptz FROM pg_roles WHERE rolname = 'r'", value) is True
    result = db.converge({"roles": [{"name": "r", "password_valid_until": "2091-01-01T00:00:00Z"}]}, login_user="ex")
    assert len(result.sql) == 1


@pytest.mark.parametrize("have", ["20000-01-01 00:00+00", "294276-12-31 23:59:59+00", "0044-03-15 00:00+00 BC"])
def test_out_of_range_expiry_does_not_stop_a_run(db: Database, have: str) -> None:
    """This applies to undeclared roles. For a declared role, the diff shows it, and the run corrects it."""
    db.sql(f"CREATE ROLE r VALID UNTIL '{have}'; CREATE ROLE elsewhere VALID UNTIL '{have}'")
    (diff,) = db.reconcile("roles: [{name: r}]", check=True, diff=True).diff
    assert "year" in diff["before"]
    assert len(db.converge("roles: [{name: r}]").sql) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "value",
    ["0001-01-01T00:00:00Z", "0044-03-15T12:00:00+05:45", "1582-10-04T00:00:00Z", "1969-12-31T23:59:59.999999Z",
     "2030-03-31T02:45:00+12:45", "2030-10-27T02:30:00.5+02:00", "9999-12-31T23:59:59.999999Z"],
)  # fmt: skip
@pytest.mark.parametrize("where", ["ROLE ex", "DATABASE {}"])
def test_expiry_is_stored_exactly_with_any_date_settings(db: Database, value: str, where: str) -> None:
    name = db.value("SELECT quote_ident(current_database())")
    db.sql("CREATE ROLE ex SUPERUSER LOGIN")
    for setting in ("DateStyle = 'German, DMY'", "TimeZone = 'Pacific/Chatham'", "IntervalStyle = 'sql_standard'"):
        db.sql(f"ALTER {where.format(name)} SET {setting}")
    db.converge({"roles": [{"name": "r", "password_valid_until": value}]}, login_user="ex")
    stored = "SELECT to_char(rolvaliduntil AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US') FROM pg_roles WHERE rolname = 'r'"
    # Compare in UTC, so that the session's settings do not matter.
    assert db.value(
        f"SELECT ({stored}) = to_char(%s::timestamptz AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US')", value
    )
    db.sql("DROP ROLE r; CREATE ROLE r VALID UNTIL 'infinity'")
    assert len(db.converge({"roles": [{"name": "r", "password_valid_until": value}]}, login_user="ex").sql) == 1


@pytest.mark.parametrize(
    ("until", "words"),
    [("now() - interval '1 second'", "is in the past"), ("now() + interval '13 days 23 hours'", "is less than 14 days away"),
     ("now() + interval '14 days 1 hour'", None), ("'infinity'::timestamptz", None)],
)  # fmt: skip
def test_past_or_near_expiry_causes_a_warning(db: Database, until: str, words: str | None) -> None:
    value = db.value(f"SELECT to_char(({until}) AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"')") or "infinity"
    db.sql("CREATE ROLE near")
    result = db.converge({"roles": [{"name": "near", "password_valid_until": value}, {"name": "other"}]})
    warnings = [text for text in result.warnings if "password_valid_until" in text]
    assert len(warnings) == (1 if words else 0)
    if words:
        assert 'password_valid_until of role "near" (' in warnings[0]
        assert warnings[0].endswith(words)


@pytest.mark.smoke
def test_only_changed_attributes_are_altered(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN CREATEROLE")
    db.connect(user="adm").execute("CREATE ROLE r")
    result = db.converge(
        """
        roles:
          - {name: r, superuser: false, replication: false, bypassrls: false, createdb: false, connection_limit: 3}
        """,
        login_user="adm",
    )
    assert len(result.sql) == 1
    assert "SUPERUSER" not in result.sql[0]
    assert "CREATEDB" not in result.sql[0]
    assert db.attribute("r", "rolconnlimit") == 3


@pytest.mark.smoke
def test_admin_without_superuser_creates_ordinary_roles(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN CREATEROLE")
    db.converge("roles: [{name: n, superuser: false, replication: false, login: true}]", login_user="adm")
    assert db.attribute("n", "rolcanlogin") is True


@pytest.mark.parametrize("exists", [True, False])
def test_list_settings_are_stored_as_lists(db: Database, exists: bool) -> None:
    if exists:
        # Other tools store this if they send a list as one literal.
        db.sql("CREATE ROLE r; ALTER ROLE r SET search_path = 'app-x, \"$user\", public'")
    db.converge(
        {
            "roles": [
                {
                    "name": "r",
                    "config": {"search_path": 'app-x, "$user", public', "session_preload_libraries": "a, b c"},
                }
            ]
        }
    )
    assert set(db.attribute("r", "rolconfig")) == {
        'search_path="app-x", "$user", public',
        'session_preload_libraries=a, "b c"',
    }


def test_omitted_settings_are_unchanged(db: Database) -> None:
    db.sql("CREATE ROLE r; ALTER ROLE r SET work_mem = '8MB'")
    db.changes_nothing("roles: [{name: r}]")


@pytest.mark.parametrize("comment", [None, "", 'it\'s "new"\nline', "by hand"])
def test_omitted_comment_is_unchanged(db: Database, comment: str | None) -> None:
    db.sql("CREATE ROLE r; COMMENT ON ROLE r IS 'by hand'")
    result = db.converge({"roles": [{"name": "r", **({} if comment is None else {"comment": comment})}]})
    assert len(result.sql) == (0 if comment in (None, "by hand") else 1)
    stored = db.value("SELECT shobj_description('r'::regrole, 'pg_authid')")
    assert stored == ("by hand" if comment is None else comment or None)


def test_comments_keep_every_character(db: Database) -> None:
    text = 'it\'s "new"\n\ttwo \\ lines; -- %s ü€'
    result = db.converge({"roles": [{"name": "r", "comment": text}, {"name": "plain", "comment": ""}]})
    assert len(result.find_statements("COMMENT ON ROLE")) == 1
    assert db.value("SELECT shobj_description('r'::regrole, 'pg_authid')") == text
    db.converge({"roles": [{"name": "r", "comment": ""}]})
    assert db.value("SELECT count(*) FROM pg_shdescription WHERE objoid = 'r'::regrole") == 0


@pytest.mark.parametrize("mode", ["authoritative", "adopt", "additive"])
def test_omitted_attributes_mean_the_servers_defaults(db: Database, mode: str) -> None:
    """Additive mode does not change them."""
    db.sql("CREATE ROLE r LOGIN NOINHERIT CREATEDB CONNECTION LIMIT 7; COMMENT ON ROLE r IS 'old'")
    result = db.converge("roles: [{name: r, comment: new}]", reconciliation_mode=mode, approve=True)
    row = db.query("SELECT rolcanlogin, rolinherit, rolcreatedb, rolconnlimit FROM pg_roles WHERE rolname = 'r'")
    if mode == "additive":
        assert result.sql == []
        assert row == [(True, False, True, 7)]
        assert result.find_skipped(reason="mode")
        return
    assert row == [(False, True, False, -1)]
    assert result.counts["roles"] == {"created": 0, "altered": 1, "dropped": 0}
    # Removing LOGIN by omission causes a warning, and so do omissions that extend access.
    assert [text for text in result.warnings if "r" in text and "login" in text.lower()]


def test_attributes_of_external_roles_are_unchanged(db: Database) -> None:
    db.sql("CREATE ROLE e LOGIN CREATEDB CONNECTION LIMIT 7")
    db.changes_nothing("roles: [{name: e, external: true}]")


@pytest.mark.smoke
@pytest.mark.slow
@pytest.mark.parametrize("attribute", ["superuser", "createdb", "createrole", "replication", "bypassrls", "login"])
@pytest.mark.parametrize("exists", [True, False])
def test_each_attribute_is_set_and_unset(db: Database, attribute: str, exists: bool) -> None:
    column = {"superuser": "rolsuper", "login": "rolcanlogin"}.get(attribute, "rol" + attribute)
    if exists:
        db.sql("CREATE ROLE r")
    db.converge(f"roles: [{{name: r, {attribute}: true}}]")
    assert db.attribute("r", column) is True
    if attribute != "superuser":
        db.converge("roles: [{name: r}]", approve=attribute == "login")
        assert db.attribute("r", column) is False


def test_only_needed_columns_of_roles_are_read(db: Database) -> None:
    with db.statements() as sent:
        db.reconcile("roles: [{name: r}]", check=True)
    assert any("pg_roles" in statement or "pg_authid" in statement for statement in sent)
    assert not [statement for statement in sent if "SELECT *" in statement.upper() and "PG_ROLES" in statement.upper()]


def test_admin_reads_stored_passwords_only_when_needed(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN CREATEROLE")
    with db.statements() as sent:
        db.converge("roles: [{name: r}]", login_user="adm")
    assert not [statement for statement in sent if "FROM pg_authid" in statement or "FROM pg_shadow" in statement]


def test_expiry_that_is_out_of_range_in_utc_is_refused(db: Database) -> None:
    for text in ("9999-12-31T23:59:59-12:00", "0001-01-01T00:00:00+01:00"):
        result = db.rejects(f"roles: [{{name: e, password_valid_until: '{text}'}}]", "valid_until", "9999")
        assert result.problems[0]["path"] == "roles[0].password_valid_until"
    db.converge("roles: [{name: e, password_valid_until: '9999-12-31T23:59:59Z'}]")


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("lock", "key", "kept", "lifted"),
    [
        ("VALID UNTIL '2024-10-31 00:00+00'", "password_valid_until", "2024-10-31T00:00:00Z", "infinity"),
        ("CONNECTION LIMIT 0", "connection_limit", 0, -1),
    ],
)
def test_omitted_attribute_unlocks_nobody(db: Database, lock: str, key: str, kept: object, lifted: object) -> None:
    db.sql(f"CREATE ROLE seasonal LOGIN {lock}")
    entry = {"name": "seasonal", "login": True}
    edits = (f"{key}: {json.dumps(kept)}", f"{key}: {lifted}")
    db.fails({"roles": [entry]}, "unsafe_plan", "could log in again", *edits, check_too=False)
    db.changes_nothing({"roles": [{**entry, key: kept}]})
    db.converge({"roles": [{**entry, key: lifted}]})


def test_ordinary_limits_are_removed_without_approval(db: Database) -> None:
    db.sql("CREATE ROLE app LOGIN CONNECTION LIMIT 5 VALID UNTIL '2090-01-01'", "CREATE ROLE team CONNECTION LIMIT 0")
    db.converge({"roles": [{"name": "app", "login": True}, {"name": "team"}]})
