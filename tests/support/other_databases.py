# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provide additional databases in which a retired role owns objects."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeAlias

import psycopg
from psycopg import sql

Session: TypeAlias = psycopg.Connection[Any]

Others: TypeAlias = Callable[[str], Session]

RETIRE = {"role": "old", "reassign_owned_to": "new_owner", "drop_owned": True}

MANIFEST: dict[str, Any] = {"roles": [{"name": "new_owner"}], "retirements": [RETIRE], "approve": True}


def create_objects(session: Session, role: str = "old") -> None:
    """Create objects, privileges, default privileges, a policy and a user mapping for the role."""
    session.execute(
        sql.SQL(
            """CREATE SCHEMA s AUTHORIZATION {role}; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO {role};
               CREATE TABLE public.kept (a int); GRANT SELECT ON public.kept TO {role}; GRANT UPDATE (a) ON public.kept TO {role};
               ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {role};
               ALTER DEFAULT PRIVILEGES FOR ROLE {role} GRANT SELECT ON TABLES TO friend;
               CREATE POLICY mine ON public.kept TO {role};
               CREATE POLICY shared ON public.kept TO {role}, friend;
               CREATE FOREIGN DATA WRAPPER w; CREATE SERVER srv FOREIGN DATA WRAPPER w;
               CREATE USER MAPPING FOR {role} SERVER srv;
               SELECT lo_create(4711)"""
        ).format(role=sql.Identifier(role))
    )  # fmt: skip
    session.execute(sql.SQL("ALTER LARGE OBJECT 4711 OWNER TO {}").format(sql.Identifier(role)))
