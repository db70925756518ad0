# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options that several modules share."""

from __future__ import annotations

from ...validation.options import Options

#: The longest timeout, in seconds. PostgreSQL stores timeouts as signed 32-bit numbers of milliseconds.
MAX_TIMEOUT = 2147483

#: The paragraphs that describe the value of every ``manifest`` option. tools/generate.py completes the link.
MANIFEST_SOURCES = (
    "See L(the manifest reference,manifest.md) for the format, or C(docs/reference/manifest.md) in the collection.",
    "The value is the path of a YAML file, the path of a directory of such files, a dictionary of manifest sections, or"
    " a list of any of these. The items of a list are merged into one manifest.",
    "Files are read on the controller, relative to the playbook. They can be encrypted with Ansible Vault, and are not"
    " templated.",
)

MANIFEST_FORMAT: Options = {
    "manifest_format": {
        "type": "str",
        "choices": ["native", "pgroles"],
        "default": "native",
        "description": [
            "The format of all of the task's manifest files. Inline manifests are always native, and Kubernetes"
            " resources are recognized by their C(apiVersion) and C(kind).",
            "Always set V(pgroles) for files of that tool. Many of them are also valid native manifests, but with a"
            " different meaning.",
        ],
    },
}

EXCLUDE_DATABASES: Options = {
    "exclude_databases": {
        "type": "list",
        "elements": "str",
        "check": "pattern",
        "description": ["The names or patterns of databases to leave out, even if O(databases) selects them."],
    },
}

EXPECTED_CLUSTER: Options = {
    "expected_system_identifier": {
        "type": "str",
        "or_number": True,
        "description": [
            "Fail without making changes unless the cluster has this system identifier, as returned in"
            " RV(server.system_identifier). By default, the identifier is not checked.",
            "A physical clone, such as a staging server made from a snapshot, has the same identifier and passes for"
            " the same cluster.",
        ],
    },
}

#: The same option for the modules that did not have it from the start.
EXPECTED_CLUSTER_2_0: Options = {
    name: {
        **option,
        "version_added": "2.0.0",
    }
    for name, option in EXPECTED_CLUSTER.items()
}

#: The options of every module that uses the state store.
STORE_OPTIONS: Options = {
    "state_db": {
        "type": "str",
        "default": "postgres",
        "check": "database",
        "description": [
            "The database that contains the state store. This is the C(role_reconcile) schema, which records expiries,"
            " temporary memberships, directory users, managed passwords and their fingerprints.",
            "Use the same value in all tasks for a cluster. The store is created when it is first needed.",
        ],
    },
    "state_owner": {
        "type": "str",
        "check": "role",
        "description": [
            "An additional role that is trusted to own the state store. By default, the store must belong to a"
            " superuser or to the role that the task runs as.",
            "Set this option if you connect as a superuser or a reviewer, and the store belongs to your admin login.",
            "The owner of the store can run code with the privileges of every role that uses the store, so name only a"
            " role that you trust with those privileges.",
        ],
    },
}


#: The options of every module that writes.
TIMEOUT_OPTIONS: Options = {
    "lock_timeout": {
        "may_be_blank": True,
        "type": "int",
        "minimum": 1,
        "maximum": MAX_TIMEOUT,
        "default": 30,
        "description": [
            "The maximum time, in seconds, to wait for another task of this collection to finish in the same database.",
            "Regardless of this value, a statement waits at most 3 seconds for a lock on a role or an object.",
        ],
    },
    "statement_timeout": {
        "type": "int",
        "minimum": 0,
        "maximum": MAX_TIMEOUT,
        "default": 0,
        "description": ["The maximum time, in seconds, that a single statement can take. V(0) disables the timeout."],
    },
}

#: The connection options, named as in community.postgresql.
CONNECTION_OPTIONS: Options = {
    "login_host": {"type": "str", "may_be_blank": True},
    "login_port": {"type": "int"},
    "login_user": {"type": "str"},
    "login_password": {"type": "str", "no_log": True, "may_be_blank": True},
    "login_db": {"type": "str"},
    "login_unix_socket": {"type": "str", "may_be_blank": True},
    "ssl_mode": {"type": "str", "choices": ["allow", "disable", "prefer", "require", "verify-ca", "verify-full"]},
    "ca_cert": {"type": "path", "aliases": ["ssl_rootcert"]},
    "ssl_cert": {"type": "path", "may_be_blank": True},
    "ssl_key": {"type": "path", "no_log": False, "may_be_blank": True},
    "connect_params": {"type": "dict"},
    "session_role": {"type": "str"},
}

#: The options that name a host. The module decides whether a blank one is harmless, because only it sees libpq's other
#: sources.
HOST_OPTIONS = ("login_host", "login_unix_socket")

#: The parameters in ``connect_params`` that qualify for ``may_be_blank``. ``host`` is like the options above.
BLANK_PARAMETERS = frozenset(
    {"application_name", "fallback_application_name", "host", "options", "sslcert", "sslkey", "connect_timeout"}
    | {"keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval", "tcp_user_timeout"}
)

CONNECTION_NAMES: frozenset[str] = frozenset({*CONNECTION_OPTIONS, "ssl_rootcert"})
