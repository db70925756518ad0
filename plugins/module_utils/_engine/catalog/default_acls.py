# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the default privileges of a database."""

from __future__ import annotations

from ..common.privileges import DEFAULT_ACL_KINDS
from ..db.queries import EXPLODED, AclDecoder, Reader
from ..model.objects import DefaultAcl

_DEFAULT_ACLS = """
SELECT defaclrole::int8, nullif(defaclnamespace, 0)::int8, defaclobjtype::text, {exploded}
FROM pg_default_acl LEFT JOIN pg_namespace AS n ON n.oid = defaclnamespace
ORDER BY pg_get_userbyid(defaclrole), n.nspname NULLS FIRST, defaclobjtype
""".format(exploded=EXPLODED.format(acl="defaclacl"))


def query_default_acls() -> Reader[tuple[DefaultAcl, ...]]:
    """Return all default privileges in the database."""
    (rows,) = yield [(_DEFAULT_ACLS, ())]
    decode_acl = AclDecoder()
    default_acls = []
    for owner, schema, type_code, acl in rows:
        kind = DEFAULT_ACL_KINDS.get(type_code, type_code)
        default_acls.append(DefaultAcl(owner, schema, kind, decode_acl(acl)))
    return tuple(default_acls)
