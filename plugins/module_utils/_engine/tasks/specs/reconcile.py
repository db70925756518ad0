# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of ``pg_role_reconcile``."""

from __future__ import annotations

from ...validation.options import Options
from .shared import CONNECTION_NAMES, CONNECTION_OPTIONS, MAX_TIMEOUT, STORE_OPTIONS

#: What a task declares.
MANIFEST_OPTIONS: Options = {
    "manifest": {
        "type": "raw",
        "in_effect": "none, which requires O(databases) or O(reconciliation_mode=expired_only)",
        "description": [
            "Who can do what: a YAML file, a folder of such files, the sections themselves as a dict, or a list of"
            " these. Several parts make one manifest.",
            "Relative paths begin in the playbook's folder. The files are on the controller, can be encrypted with"
            " Ansible Vault, and are not templated.",
            "The collection's C(docs/manifest.md) describes all sections.",
        ],
    },
    "databases": {
        "type": "dict",
        "in_effect": "the database in O(login_db)",
        "description": [
            "A manifest for each database, by the database's name. All of them belong to one cluster.",
            "O(manifest) then has what the databases share. A role can be declared in any of the manifests.",
            "The run plans all databases before it changes the first one.",
        ],
    },
}

#: How far a run goes, and how it runs.
RUN_OPTIONS: Options = {
    "reconciliation_mode": {
        "type": "str",
        "choices": ["authoritative", "adopt", "additive", "expired_only"],
        "default": "authoritative",
        "description": [
            "How far the run can go.",
            "V(authoritative) makes what the manifest manages exactly what it says.",
            "V(adopt) drops no role, and gives an existing schema another owner only with O(adopt_schema_owners=true).",
            "V(additive) only adds access. It neither adds nor shortens an expiry on existing access.",
            "V(expired_only) applies nothing from the manifest, which is then optional.",
            "In every mode, the run first revokes access whose recorded expiry has passed.",
        ],
    },
    "adopt_schema_owners": {
        "type": "bool",
        "default": False,
        "description": ["Whether O(reconciliation_mode=adopt) can give an existing schema the declared owner."],
    },
    "plan": {
        "type": "raw",
        "in_effect": "a run applies its own plan",
        "description": [
            "Apply only an approved plan. The value is the path of a plan file on the controller, or the"
            " C(pg_access_plan) artifact of a run in check mode.",
            "Check mode saves the plan to the file. The next apply runs that plan and removes it from the file. If the"
            " plan is stale, the apply fails and lists the differences.",
            "One file holds the plans of all hosts, tasks and loop items. If several databases share new roles or"
            " memberships, use O(databases), because applying one task's plan would make the others stale.",
            "Approval overrides the guards. Check mode still lists their findings in the summary.",
            "No approval is needed to change a password, or to enforce an expiry that an earlier apply recorded."
            " Adding, moving or removing an expiry needs approval, as does creating the state store.",
        ],
    },
    "output_dir": {
        "type": "path",
        "in_effect": "none",
        "description": [
            "A folder for files about each database: the plan and how to undo it as scripts for C(psql) (C(shop.sql),"
            " C(shop-undo-4bccf30a1b2c.sql)), and who can do what as a web page (C(shop.html)) and as a table for a"
            " review (C(shop-review.csv)).",
            "If a reviewer has filled in the table, the run writes what follows from it (C(shop-decisions.yml)).",
            "They contain no passwords, and only their owner can read them. A relative path begins in the playbook's"
            " folder.",
        ],
    },
    "note_usage": {
        "type": "bool",
        "default": False,
        "description": [
            "Whether the plan includes a snapshot of privilege usage, which is recorded in the state store and reported"
            " as a change. Requires the C(pg_stat_statements) extension.",
        ],
    },
    "standbys": {
        "type": "list",
        "elements": "str",
        "in_effect": "what a standby may have used is unknown",
        "description": [
            "The standbys that applications read from, such as V(replica1) or V(replica1:5433), to see there too which"
            " privileges are used. V([]) if they read from none.",
        ],
    },
    "lend": {
        "type": "dict",
        "in_effect": "the run does what the manifest says",
        "description": [
            "Make a login a member of a group for some hours, and change nothing else. The group's entry in C(roles)"
            " has to allow it with C(temporary_access).",
        ],
        "options": {
            "group": {"type": "str", "required": True, "check": "role", "description": ["The group."]},
            "to": {"type": "str", "required": True, "check": "role", "description": ["The login."]},
            "hours": {
                "type": "int",
                "required": True,
                "minimum": 0,
                "description": ["How long from now, also for a login that has the group already. V(0) takes it back."],
            },
            # AWX makes a number of the text 4711.
            "reason": {"type": "str", "check": "comment", "or_number": True, "description": ["Why. Required to lend."]},
            "asked_by": {"type": "str", "check": "comment", "description": ["The person who asks for it."]},
            "approved_by": {
                "type": "str",
                "check": "comment",
                "description": ["The person who has approved it, who must be another one."],
            },
        },
    },
    **STORE_OPTIONS,
    "passwords": {
        "type": "dict",
        "no_log": True,
        "in_effect": "roles keep the passwords that they have",
        "description": [
            "Passwords by role name, for declared roles that are not external. Use any lookup.",
            "A role with a password is a login, unless it has expired or its entry says C(login: false).",
            'A role whose name is in a variable is written C("{{ {app_role: secret} }}").',
        ],
    },
    "update_password": {
        "type": "str",
        "choices": ["on_drift", "on_change", "on_create", "always"],
        "default": "on_drift",
        "no_log": False,
        "description": [
            "When a password is sent. A role that the run creates gets it in any case.",
            "V(on_drift) when it differs from what the server stores. A login that cannot read C(pg_authid) needs a"
            " O(fingerprint_key) for that, and V(on_change) is then the same.",
            "V(on_change) when it differs from the one that was sent last, by its fingerprint.",
            "V(on_create) only when the run creates the role.",
            "V(always) with every run, which then always reports a change.",
        ],
    },
    "fingerprint_key": {
        "type": "str",
        "no_log": True,
        "in_effect": "the environment variable E(PG_ROLE_RECONCILE_FINGERPRINT_KEY)",
        "description": [
            "The key of the password fingerprints, a secret of at least 16 bytes. Keep it where the passwords are.",
            "With another key every password is sent once more.",
        ],
    },
    "allow_cleartext": {
        "type": "bool",
        "default": False,
        "description": [
            "Whether a password with C(password_encryption: server) can go over an unencrypted network connection.",
        ],
    },
    "max_revokes": {
        "type": "int",
        "minimum": 0,
        "in_effect": "no limit",
        "description": [
            "Refuse a plan that revokes more privileges, even an approved one. Each object, or column, counts.",
        ],
    },
    "max_member_removals": {
        "type": "int",
        "minimum": 0,
        "in_effect": "V(10), and a group of three or more does not lose all of them",
        "description": [
            "Refuse a plan that takes more members from one group, unless the plan is approved (O(plan)). A list of"
            " members can be incomplete, for example if a directory does not answer as usual.",
        ],
    },
    "expected_system_identifier": {
        "type": "str",
        "or_number": True,
        "in_effect": "any cluster",
        "description": [
            "The system identifier of the cluster that this must be, as RV(server.system_identifier) returns it.",
        ],
    },
    "trial_apply": {
        "type": "bool",
        "default": False,
        "description": [
            "Whether check mode runs the plan in a transaction and rolls it back. That proves that it works, and takes"
            " the same locks.",
        ],
    },
    "lock_timeout": {
        "type": "int",
        "minimum": 1,
        "maximum": MAX_TIMEOUT,
        "default": 30,
        "description": [
            "Seconds to wait for another run in the same database. A statement waits at most 3 seconds for a lock.",
        ],
    },
    "statement_timeout": {
        "type": "int",
        "minimum": 0,
        "maximum": MAX_TIMEOUT,
        "default": 0,
        "description": ["Seconds that a statement can take. V(0) means no limit."],
    },
    "explain": {
        "type": "list",
        "elements": "str",
        "or_one": True,
        "in_effect": "none",
        "description": ["Roles whose access the run explains: what each of them has after the plan, and why."],
    },
    "facts": {
        "type": "bool",
        "default": True,
        "description": ["Whether to return RV(ansible_facts.pg_role_reconcile)."],
    },
}

#: The names of everything that the module takes.
MODULE_OPTIONS: tuple[str, ...] = (*MANIFEST_OPTIONS, *RUN_OPTIONS, *sorted(CONNECTION_NAMES))

#: All options of the module.
RECONCILE_OPTIONS: Options = {**MANIFEST_OPTIONS, **RUN_OPTIONS, **CONNECTION_OPTIONS}
