# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Create a missing database whose manifest declares its owner."""

from __future__ import annotations

from collections.abc import Mapping

from ..catalog.cluster import read_identity
from ..catalog.databases import ListedDatabase, check_destination, list_databases
from ..common.failure import Failure
from ..common.text_checks import NAME_BYTES
from ..db.create_database import create_database
from ..db.database import Database
from ..model.changes import TEMPLATE, CreateDatabase
from ..model.policy import DatabaseOwner
from ..model.snapshot import Snapshot
from .database_run import DatabaseRun


def check_new_database(db: Database, name: str, listed: Mapping[str, ListedDatabase]) -> ListedDatabase:
    """Return the entry that a missing database will have in ``listed``, but with the OID of its template.

    Raises:
        Failure: The database cannot be created through this connection. The task must then not visit the template.
    """
    if len(name.encode(errors="replace")) > NAME_BYTES or not name.isprintable() or "=" in name or "://" in name:
        hint = f"Use a printable name of at most {NAME_BYTES} bytes that does not resemble a connection string."
        raise Failure("not_supported", "cannot create a database with this name", hint=hint)
    template = listed.get(TEMPLATE)
    if template is None or template.ordinary:
        message = f"cannot create a database, because {TEMPLATE} is missing or is not a template"
        raise Failure("not_supported", message, hint="Create the database first.")
    with db.transaction(read_only=True) as transaction:
        is_pooled = transaction.is_pooled()
    if is_pooled:
        message = (
            f"cannot create a database through a connection pooler, which would stay connected to {TEMPLATE} and"
            " block every CREATE DATABASE"
        )
        # Neon's direct endpoint is a proxy too, so not every server can be reached without one.
        hint = "Run CREATE DATABASE yourself, or connect without a pooler or proxy if the server allows that."
        raise Failure("not_supported", message, hint=hint)
    return template._replace(name=name)


def plan_creation(name: str, owner: DatabaseOwner, roles: Snapshot) -> CreateDatabase:
    """Return the change that creates a database, given the roles after the cluster part.

    Raises:
        Failure: The owner does not exist.
    """
    oid = roles.role_oid(owner.role)
    if oid is None:
        raise Failure("object_missing", f'role "{owner.role}" does not exist', hint="Declare it in roles.")
    return CreateDatabase(name, roles.ref(oid), owner.source)


def run_creation(db: Database, leader: DatabaseRun, run: DatabaseRun, creation: CreateDatabase) -> None:
    """Create a database, and make its run visit it instead of the template.

    Args:
        db: The connection of the cluster part, from which a new one is opened. It may be closed.
        leader: The run of the cluster part.
        run: The run of the new database.
        creation: The planned change.

    Raises:
        Failure: A step failed. The message names the database, whose creation is recorded if it is known to exist.
    """
    try:
        with db.reconnect() as own:
            found = read_identity(own)
            check_destination(found.system_identifier, found.database_oid, leader.get_identity())
            create_database(own, creation.text)
            run.record_creation(creation.text)
            with own.read_only():
                db.journal.signals.resume()
                created = list_databases(own.connection).get(run.database)
    except Failure as failure:
        raise failure.in_database(run.database) from None
    run.future_owner = None
    # If it is already gone again, connecting to it fails.
    run.follow(leader, created.oid if created else 0)
