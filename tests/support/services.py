# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Imitate managed services as public reports describe them. No imitation has been compared with a real service."""

from __future__ import annotations

from typing import NamedTuple

import psycopg

from tests.support.libraries import build_library
from tests.support.servers import Server

# Members of ADMIN_GROUP run the statements in ELEVATED as the bootstrap superuser, unless they name a grantor, which
# the library can tell only if they are sent one by one. These settings apply to everyone but superusers:
#   imitation.refuse  queries that contain this text fail
#   imitation.ignore  utility statements that contain this text do nothing
#   imitation.after   SQL that the bootstrap superuser runs after each GRANT of a role
_SOURCE = r"""
#include <string.h>
typedef void utility(void *, const char *, _Bool, int, void *, void *, void *, void *);
extern utility *ProcessUtility_hook, standard_ProcessUtility;
extern _Bool (*ExecutorCheckPerms_hook)(void);
extern const char *debug_query_string;
const char *GetCommandTagName(int), *GetConfigOption(const char *, _Bool, _Bool);
char *psprintf(const char *, ...), *pnstrdup(const char *, size_t);
unsigned get_role_oid(const char *, _Bool);
_Bool superuser(void), has_privs_of_role(unsigned, unsigned), errstart(int, const char *);
int CreateCommandTag(void *), SPI_connect(void), SPI_exec(const char *, long), SPI_finish(void), errmsg(const char *, ...);
void GetUserIdAndSecContext(unsigned *, int *), SetUserIdAndSecContext(unsigned, int), errfinish(const char *, int, const char *);
enum { BOOTSTRAP = 10, ERROR = 21 };

static _Bool matches(const char *text, const char *setting) {
    const char *value = GetConfigOption(setting, 1, 0);
    return text && value && *value && strstr(text, value);
}

static void execute(const char *sql) { SPI_connect(); SPI_exec(sql, 0); SPI_finish(); }

static void replace_grantor(unsigned old, unsigned new) {
    execute(psprintf("UPDATE pg_auth_members SET grantor = %u WHERE grantor = %u AND pg_get_userbyid(roleid) !~ '^(pg|rds)_'", new, old));
}

static void run(void *plan, const char *text, _Bool a, int b, void *c, void *d, void *e, void *f) {
    const char *tag = GetCommandTagName(CreateCommandTag(plan));
    if (!strstr(tag, " ROLE") || superuser()) { standard_ProcessUtility(plan, text, a, b, c, d, e, f); return; }
    if (matches(text, "imitation.ignore")) return;

    unsigned user;
    int flags;
    GetUserIdAndSecContext(&user, &flags);
    const char *grantor = strstr(text, " GRANTED BY"), *after = GetConfigOption("imitation.after", 1, 0);
    _Bool elevated = strstr(ELEVATED, tag) && !strstr(text, "SUPERUSER") && has_privs_of_role(user, get_role_oid(ADMIN_GROUP, 0));
    if (elevated && ADMIN_IS_GRANTOR && strstr("GRANT ROLE, REVOKE ROLE", tag)) {
        SetUserIdAndSecContext(BOOTSTRAP, flags);
        replace_grantor(user, BOOTSTRAP);
        execute(grantor ? pnstrdup(text, grantor - text) : text);
        replace_grantor(BOOTSTRAP, user);
    } else {
        if (elevated && !grantor) SetUserIdAndSecContext(BOOTSTRAP, flags);
        standard_ProcessUtility(plan, text, a, b, c, d, e, f);
    }
    if (after && *after && !strcmp(tag, "GRANT ROLE")) { SetUserIdAndSecContext(BOOTSTRAP, flags); execute(after); }
    SetUserIdAndSecContext(user, flags);
}

static _Bool check_query(void) {
    if (matches(debug_query_string, "imitation.refuse") && !superuser() && errstart(ERROR, 0)) {
        errmsg("not available on this service");
        errfinish(__FILE__, __LINE__, __func__);
    }
    return 1;
}

void _PG_init(void) { ProcessUtility_hook = run; ExecutorCheckPerms_hook = check_query; }
"""

_ON_EXISTING_ROLES = "ALTER ROLE, DROP ROLE, GRANT ROLE, REVOKE ROLE"


class Imitation(NamedTuple):
    """A service's names, the command tags for which its admins need no privileges, and whose grants it records."""

    superuser: str
    admin_group: str
    elevated: str = ""
    admin_is_grantor: bool = False


RDS = Imitation("rdsadmin", "rds_superuser", f"CREATE ROLE, {_ON_EXISTING_ROLES}")
CREATOR_IS_MEMBER = Imitation("cloudsqladmin", "cloudsqlsuperuser", _ON_EXISTING_ROLES)
STOCK_BEHAVIOR = Imitation("azuresu", "azure_pg_admin")
NEON = Imitation("cloud_admin", "neon_superuser")

#: The ways in which the disputed facts about a service admin can fall.
BEHAVIORS = {
    "rds": RDS,
    "admin is grantor": RDS._replace(admin_is_grantor=True),
    "creator is member": CREATOR_IS_MEMBER,
    "stock": STOCK_BEHAVIOR,
}

#: On Aurora, everyone may execute this function, but it fails.
REFUSE_WAL_POSITION = """
ALTER FUNCTION pg_catalog.pg_current_wal_lsn RENAME TO original_wal_lsn;
CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
AS $$BEGIN RAISE object_not_in_prerequisite_state; END$$
"""


def imitate(server: Server, imitation: Imitation) -> None:
    """Turn a new server into a service whose customer logs in as ``master``. This needs a C compiler.

    A second superuser takes the name ``postgres``, so that tests can still connect as usual.
    """
    group = imitation.admin_group
    library = build_library(
        f'#define ADMIN_GROUP "{group}"\n#define ELEVATED "{imitation.elevated if server.version >= 16 else ""}"\n'
        f"#define ADMIN_IS_GRANTOR {int(imitation.admin_is_grantor)}\n{_SOURCE}"
    )
    scripts = {
        "postgres": "CREATE ROLE tester LOGIN SUPERUSER",
        "tester": f"ALTER ROLE postgres RENAME TO {imitation.superuser}",
        imitation.superuser: f"""
            ALTER ROLE tester RENAME TO postgres; CREATE ROLE {group}; CREATE ROLE master LOGIN CREATEROLE CREATEDB;
            GRANT {group} TO master WITH ADMIN OPTION;
            GRANT pg_monitor, pg_signal_backend, pg_read_all_data TO {group} WITH ADMIN OPTION;
            ALTER ROLE ALL SET session_preload_libraries = '{library}'
        """,
    }
    for user, script in scripts.items():
        with psycopg.connect(host=server.socket_directory, port=server.port, user=user, dbname="postgres") as session:
            session.execute(script)
