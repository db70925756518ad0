# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the hints for connection failures that the test servers cannot produce."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.connection_hints import (
    classify,
    find_hint,
    join_lines,
)

NO_ENTRY = 'FATAL:  no pg_hba.conf entry for host "10.0.0.1", user "app", database "shop", '


@pytest.mark.parametrize(
    ("message", "code", "words"),
    [
        ("connection timeout expired", "connection_failed", "Check login_host, login_port and any firewalls"),
        (
            "connection is bad: No route to host",
            "connection_failed",
            "any firewalls in between.",
        ),
        (
            'root certificate file "/root/.postgresql/root.crt" does not exist. Either provide the file, use the system\'s '
            "trusted roots with sslrootcert=system, or change sslmode to disable server certificate verification",
            "connection_failed",
            "Set the ca_cert option, or sslrootcert in connect_params, to a file",
        ),
        ("SSL error: certificate verify failed", "connection_failed", "make sure that login_host matches a name"),
        (
            'server certificate for "a" does not match host name "b"',
            "connection_failed",
            "Check the CA certificate, and make sure",
        ),
        (
            NO_ENTRY + "no encryption",
            "authentication_failed",
            "Set ssl_mode: require or stricter.",
        ),
        (NO_ENTRY + "SSL encryption", "authentication_failed", "allow them from this address in"),
        (
            'role "app" is not permitted to log in',
            "authentication_failed",
            'ALTER ROLE "app" LOGIN.',
        ),
        (
            'LDAP authentication failed for user "app"',
            "authentication_failed",
            "Check login_user, login_password and the",
        ),
        ('Peer authentication failed for user "app"', "authentication_failed", "Set become: true and become_user"),
        ('FATAL: role "app" does not exist', "connection_failed", "Check login_user."),
        (
            "FATAL: sorry, too many clients already",
            "connection_failed",
            "Try again when the server is accepting connections.",
        ),
        (
            'connection to server at "db", port 5432 failed: FATAL: permission denied for database "my"shop". DETAIL: User',
            "authentication_failed",
            "grant CONNECT",
        ),
        (
            'FATAL: database "shop" is not currently accepting connections',
            "connection_failed",
            'ALTER DATABASE "shop" ALLOW_CONNECTIONS true',
        ),
        (
            'FATAL: too many connections for role "app"',
            "connection_failed",
            'ALTER ROLE "app" CONNECTION LIMIT -1.',
        ),
        (
            'FATAL: too many connections for database "shop"',
            "connection_failed",
            'ALTER DATABASE "shop" CONNECTION LIMIT -1.',
        ),
        (
            'FATAL: password authentication failed for user "a"',
            "authentication_failed",
            "the password has not expired",
        ),
        (
            'connection to server at "db", port 5432 failed: FATAL: keine Berechtigung für Datenbank »shop«',
            "connection_failed",
            "The server rejected this login.",
        ),
        (
            'connection to server on socket "/tmp/.s.PGSQL.5432" failed: ВАЖНО: нет доступа к базе "shop"',
            "connection_failed",
            "The server rejected this login.",
        ),
        (
            "something new",
            "connection_failed",
            "login_db, and make sure that the server is running.",
        ),
    ],
)
def test_each_cause_has_a_hint(message: str, code: str, words: str) -> None:
    found, text = classify(message)[0], find_hint(message, 'O"Neill')
    assert (found, words in text) == (code, True), text
    assert text.endswith(".")
    assert "AWX" not in text


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("one\n\tIs it running?\n", "one. Is it running?"),
        ("failed:\n- host a: refused\n- host b:  refused.", "failed: - host a: refused. - host b: refused."),
        ("", ""),
        (" \n ", ""),
    ],
)
def test_lines_become_sentences(text: str, expected: str) -> None:
    assert join_lines(text) == expected
