# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The words for the reasons in ``skipped_changes``. The controller imports this module without the database driver."""

from __future__ import annotations

#: How summaries and reports describe the changes that are skipped for each reason.
REASON_LABELS = {
    "additive_owner": "transfers of objects whose owner has privilege_reconciliation: additive",
    "audit_role": "grants that select the objects for pgaudit",
    "automatic_membership": "memberships that PostgreSQL granted to the creator of a role",
    "dangling_grantee": "privileges of roles that no longer exist",
    "database_setting": "settings for this database that mask config",
    "directory": "memberships that are left to a directory",
    "extension": "differences on objects that belong to an extension",
    "external": "attributes, settings or comments of external roles",
    "global_default": "undeclared global default privileges that also apply to managed schemas",
    "ignored_owner": "transfers of objects whose owner matches ignore_roles",
    "mode": "differences that this reconciliation_mode does not correct",
    "new_partition": "grants on new partitions that would open a way around a restriction",
    "public_has_it": "grants of what PUBLIC already has on a superuser's database",
    "other_owner": "transfers of objects to the owner of their schema, which require enforce_owner",
    "predefined": "differences that involve a predefined role or the bootstrap superuser",
    "privileged_owner": "transfers of objects to an owner that is a superuser or has a similar capability",
    "provider": "differences that involve a cloud provider's role",
    "secret_setting": "undeclared settings whose values may be secrets",
    "self_protection": "privileges or attributes that the admin login needs",
    "shared_object": "undeclared privileges on other databases, tablespaces or parameters",
    "unknown_kind": "object types or settings that this version of the collection does not recognize",
    "unmanaged_default": "undeclared default privileges outside managed schemas",
    "unmanaged_membership": "undeclared memberships in groups that are not listed under roles",
    "unmanaged_password": "removal of any password that the collection did not set",
    "unmanaged_privilege": "undeclared privileges outside managed schemas",
}
