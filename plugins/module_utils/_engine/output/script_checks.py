# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the queries with which a script refuses the wrong database, cluster, server or login.

They follow the rules of ``psql.CHECK_FOR_ERRORS``: no operators, and only qualified names.
"""

from __future__ import annotations

import platform
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from ..common.address import Address, is_socket
from ..common.driver import sql
from ..model.changes import Change, Grant, Revoke
from ..model.quoting import compose, to_text
from ..model.roles import RoleRef
from ..model.server import Instance
from ..planner.checks.permissions.authority import Authority

_STARTED = "pg_catalog.concat(EXTRACT(epoch FROM pg_catalog.pg_postmaster_start_time()))"

_ROUTE = "pg_catalog.concat(:'HOST', ' ', :'PORT', ' ', {})"

#: It also differs if PGHOSTADDR or a service has overridden psql's host.
_OWN_ADDRESS = "pg_catalog.concat(pg_catalog.host(pg_catalog.inet_server_addr()))"

_HAS_PRIVILEGES = "pg_catalog.pg_has_role({}, 'USAGE')"


class Runner(NamedTuple):
    """The role that a plan was made for, if it may run that plan.

    Attributes:
        role: The admin login, or its session role.
        authority: The memberships after the plan.
    """

    role: RoleRef
    authority: Authority


def unless_elsewhere(checks: Iterable[str]) -> list[str]:
    """Return the checks in a block that ``-v elsewhere=1`` skips."""
    return [r"\if :{?elsewhere} \else \\", *checks, r"\endif \\"]


def compose_database_check(name: str) -> str:
    """Return a query that fails in any other database, as it does after an interactive psql has failed to connect."""
    return _compose_comparison("database", "pg_catalog.current_database()", name)


def compose_cluster_check(system_identifier: str) -> str:
    """Return a query that fails in any other cluster, except a physical clone."""
    return _compose_comparison("cluster", "(pg_catalog.pg_control_system()).system_identifier", system_identifier)


def compose_server_check(address: Address, instance: Instance) -> list[str]:
    """Return the commands that fail on a physical clone, or a standby.

    Until it restarts, the server passes by any route. Afterward, psql must reach it as the task did, which proves
    nothing if that was over loopback TCP.
    """
    has_restarted = compose(f"pg_catalog.textne({_STARTED}, {{}})", sql.Literal(instance.started))
    if address.is_loopback:
        message = (
            f"the server at {address.server} has restarted, or a tunnel now leads to another one, and this may be a"
            " copy. Add -v elsewhere=1 if you mean this server"
        )
        return [_compose_refusal(has_restarted, message)]

    lines = []
    machine, variable = "", "''"
    if is_socket(address.host) or address.host == "local":
        # On the machine of a clone, the same socket leads to that clone.
        lines.append(r"\set machine `uname -n` \\")
        machine, variable = platform.node(), ":'machine'"
    route = sql.Literal(f"{address.host} {address.port} {machine}")
    other_route = compose(f"{{}} AND pg_catalog.textne({_ROUTE.format(variable)}, {{}})", has_restarted, route)
    message = (
        f"this script is for the server at {address.server}{machine and ' on '}{machine}, and this may be a copy."
        " Connect with that host and port, or add -v elsewhere=1 if you mean this server"
    )
    other_address = compose(
        f"{{}} AND pg_catalog.textne({_OWN_ADDRESS}, {{}})", has_restarted, sql.Literal(instance.address)
    )
    moved = (
        f"the address of the server has changed from {instance.address or 'a socket'}, so this may be a copy."
        " Add -v elsewhere=1 if you mean this server"
    )
    return [*lines, _compose_refusal(other_route, message), _compose_refusal(other_address, moved)]


def compose_login_check(role: str | None) -> str:
    """Return a query that fails unless the login has the privileges of a role or, for None, is a superuser."""
    if role is None:
        condition = sql.SQL("pg_catalog.textne(pg_catalog.current_setting('is_superuser'), 'on')")
        return _compose_refusal(condition, "this script needs a superuser")
    condition = compose(f"NOT {_HAS_PRIVILEGES}", sql.Literal(role))
    return _compose_refusal(condition, f"this script needs a login with the privileges of {role}")


def compose_grantor_checks(changes: Iterable[Change], runner: Runner | None) -> Iterator[str]:
    """Yield the queries that fail if a GRANT or REVOKE on objects would do nothing, for which the server only warns.

    The server acts as the owner for a login that has the owner's privileges, and otherwise as a role with the grant
    option (select_best_grantor in acl.c). A REVOKE removes only what that role has granted. A statement that follows
    SET ROLE needs no check.
    """
    grantors = set()
    for change in changes:
        if isinstance(change, (Grant, Revoke)) and change.run_as is None:
            owner = change.target.owner
            grantors.add((change.grantor if isinstance(change, Revoke) else owner, owner))

    for grantor, owner in sorted(grantors, key=lambda pair: (pair[0].name, pair[1].name)):
        allowed = compose(_HAS_PRIVILEGES, sql.Literal(grantor.name))
        needed = f"the privileges of {grantor.name}"
        if grantor != owner:
            allowed += compose(f" AND NOT {_HAS_PRIVILEGES}", sql.Literal(owner.name))
            needed += f", and not those of {owner.name}"
        if runner is not None and not runner.authority.has_privileges_of(runner.role.oid, grantor.oid):
            # The plan relies on this role's grant option, or on what a managed service allows its admin.
            allowed += compose(" OR pg_catalog.nameeq(CURRENT_USER, {})", sql.Literal(runner.role.name))
        message = f"a GRANT or REVOKE would have no effect. This script needs a login with {needed}"
        yield _compose_refusal(compose("NOT ({})", allowed), message)


def _compose_refusal(condition: Any, message: str) -> str:
    query = r"SELECT CASE WHEN {} THEN {} END::integer AS failed \gset \\"
    return to_text(compose(query, condition, sql.Literal(message)))


def _compose_comparison(subject: str, expression: str, expected: str) -> str:
    query = (
        "SELECT CASE WHEN pg_catalog.textne(actual, {}) THEN pg_catalog.concat({}, actual) END::integer AS failed"
        rf" FROM pg_catalog.concat({expression}) AS actual \gset \\"
    )
    return to_text(compose(query, sql.Literal(expected), sql.Literal(f"this script is for {subject} {expected}, not ")))
