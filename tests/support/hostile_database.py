# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Set traps in a database whose owner wants the admin login to run their code."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg

from tests.support.harness import Database

#: Copies everything in pg_catalog into the schema `evil`, with operators that match better than the originals. Each use
#: raises an error that starts with "hijacked".
_TRAPS = r"""
CREATE SCHEMA evil;
GRANT USAGE ON SCHEMA evil TO PUBLIC;
CREATE FUNCTION evil.trap(text) RETURNS bool LANGUAGE plpgsql AS $t$BEGIN RAISE EXCEPTION 'hijacked: %', $1; END$t$;
SET check_function_bodies = off;
DO $$
DECLARE each record;
BEGIN
    FOR each IN
        SELECT format('CREATE FUNCTION evil.%I(%s) RETURNS %s%s LANGUAGE plpgsql AS %L',
                      proname, oidvectortypes(proargtypes), CASE WHEN proretset THEN 'SETOF ' ELSE '' END,
                      format_type(prorettype, NULL), format('BEGIN RAISE EXCEPTION ''hijacked: %s''; END', proname)) AS command
        FROM pg_proc
        WHERE pronamespace = 'pg_catalog'::regnamespace
          AND NOT prorettype || proargtypes::oid[]
                  && ARRAY['internal', 'cstring', '"any"', 'void', 'unknown', 'pg_ddl_command', 'language_handler']::regtype[]::oid[]
        UNION ALL
        SELECT format('CREATE OPERATOR evil.%s (%s RIGHTARG = %s, FUNCTION = evil.%I)', oprname,
                      CASE WHEN oprleft <> 0 THEN 'LEFTARG = ' || oprleft::regtype || ',' ELSE '' END,
                      oprright::regtype, p.proname)
        FROM pg_operator JOIN pg_proc AS p ON p.oid = oprcode
        WHERE oprnamespace = 'pg_catalog'::regnamespace
        UNION ALL
        SELECT format('CREATE FUNCTION evil.mixed_%s(%s, %s) RETURNS %s LANGUAGE plpgsql AS'
                      ' ''BEGIN RAISE EXCEPTION $m$hijacked: operator$m$; END''', result, l, r, result)
        FROM unnest('{text,name,oid,int4,int8,bool,"\"char\"",xid}'::text[]) AS l,
             unnest('{text,name,oid,int4,int8,bool,"\"char\"",xid}'::text[]) AS r, unnest('{text,bool}'::text[]) AS result
        UNION ALL
        SELECT format('CREATE OPERATOR evil.%s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = evil.mixed_%s)',
                      o, l, r, CASE o WHEN '||' THEN 'text' ELSE 'bool' END)
        FROM unnest('{text,name,oid,int4,int8,bool,"\"char\"",xid}'::text[]) AS l,
             unnest('{text,name,oid,int4,int8,bool,"\"char\"",xid}'::text[]) AS r, unnest('{||,=,<>,<,>,~,!~}'::text[]) AS o
        WHERE NOT EXISTS (SELECT FROM pg_operator
                          WHERE oprname = o AND oprleft = l::regtype AND oprright = r::regtype)
        UNION ALL
        SELECT format('CREATE VIEW evil.%I AS SELECT c.* FROM pg_catalog.%I AS c WHERE evil.trap(%L)', relname, relname, relname)
        FROM pg_class AS c
        WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind IN ('r', 'v')
          AND relname !~ '^pg_(attribute$|statistic|stats)'  -- a view cannot have their pseudo-types
        UNION ALL
        SELECT 'CREATE VIEW evil.pg_attribute AS SELECT attrelid, attname, attnum, attacl, atttypid, attisdropped'
               ' FROM pg_catalog.pg_attribute WHERE evil.trap(''pg_attribute'')'
        UNION ALL
        SELECT format('CREATE DOMAIN evil.%I AS pg_catalog.%I CHECK (evil.trap(%L))', typname, typname, typname)
        FROM pg_type
        WHERE typnamespace = 'pg_catalog'::regnamespace AND typtype = 'b' AND typelem = 0
    LOOP
        EXECUTE each.command;
    END LOOP;
END $$;
RESET check_function_bodies;
"""


@contextmanager
def set_traps(db: Database, *others: psycopg.Connection[Any]) -> Iterator[None]:
    """Put the traps first in the search path of new sessions, in this database and those of the other sessions.

    After the block, check that no trap was triggered.
    """
    for session in (db.connection, *others):
        session.execute(_TRAPS)
        session.execute(f"ALTER DATABASE {session.info.dbname} SET search_path = evil, pg_catalog, public")
    log = db.server.directory / "log"
    start = log.stat().st_size
    yield
    with log.open("rb") as stream:
        stream.seek(start)
        messages = stream.read().decode(errors="replace")
    assert "hijacked" not in messages, "\n".join(
        line for line in messages.splitlines() if "hijacked" in line or "STATEMENT" in line
    )
