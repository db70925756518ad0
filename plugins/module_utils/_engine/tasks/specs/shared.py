# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options that several modules share."""

from __future__ import annotations

from ...validation.options import Options

#: The most seconds of a timeout: PostgreSQL stores milliseconds as a signed 32-bit number.
MAX_TIMEOUT = 2147483

#: The options of every module that uses the state store.
STORE_OPTIONS: Options = {
    "state_db": {
        "type": "str",
        "default": "postgres",
        "check": "name",
        "description": [
            "The database that holds the state store, the schema C(role_reconcile) with expiries, temporary access,"
            " directory users, password fingerprints and usage snapshots.",
            "Use the same value in every task for a cluster. The store is created only when a plan needs it.",
        ],
    },
    "state_owner": {
        "type": "str",
        "check": "role",
        "in_effect": "only superusers and the admin login are trusted",
        "description": [
            "An additional role that may own the state store. Set it when a superuser or a reviewer connects to a"
            " cluster whose store belongs to your admin login.",
            "The owner of the store can run code with the privileges of every login that uses it, so name only a role"
            " that you trust that far.",
        ],
    },
}

#: The connection options, named as in community.postgresql.
CONNECTION_OPTIONS: Options = {
    "login_host": {"type": "str"},
    "login_port": {"type": "int"},
    "login_user": {"type": "str"},
    "login_password": {"type": "str", "no_log": True},
    "login_db": {"type": "str"},
    "login_unix_socket": {"type": "str"},
    "ssl_mode": {"type": "str", "choices": ["allow", "disable", "prefer", "require", "verify-ca", "verify-full"]},
    "ca_cert": {"type": "path", "aliases": ["ssl_rootcert"]},
    "ssl_cert": {"type": "path"},
    "ssl_key": {"type": "path", "no_log": False},
    "connect_params": {"type": "dict"},
    "session_role": {"type": "str"},
}

CONNECTION_NAMES: frozenset[str] = frozenset({*CONNECTION_OPTIONS, "ssl_rootcert"})
