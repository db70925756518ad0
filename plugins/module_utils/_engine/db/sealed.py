# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Encrypt statements with secrets, so that neither the server's log nor ``pg_stat_statements`` shows the secrets.

``log_statement``, ``log_min_duration_statement`` and ``log_min_error_statement`` write whole statements with their
parameters, and only a superuser can switch them off. So the server makes a key for this transaction and keeps it in a
setting. Only the result of a query shows the key, and results are not logged. The run then sends a DO block with the
encrypted statement. The block catches errors and raises them again, because their context would quote the statement.
"""

from __future__ import annotations

import hashlib

from .queries import NESTED_LOGS

#: The setting that has the key until the transaction ends.
KEY_SETTING = "role_reconcile.key"

#: Makes the key. If the login is a superuser, this also switches off what would log or keep statements inside the
#: block, until the transaction ends. From 18 on, a warning about an MD5 verifier would quote the statement.
PRELUDE = f"""
WITH quiet AS (
    SELECT name, value FROM (VALUES {NESTED_LOGS}, ('md5_password_warnings', 'off')) AS v(name, value)
    WHERE current_setting(name, true) NOT IN (value, 'none')
      AND (name = 'md5_password_warnings' OR (SELECT rolsuper FROM pg_roles WHERE rolname = current_user))
)
SELECT set_config('role_reconcile.key',
                  encode(sha256(uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())), 'hex'), true),
       (SELECT count(set_config(name, value, true)) FROM quiet)
"""

_BLOCK = """DO {quote}
DECLARE
    sealed bytea := '\\x{sealed}';
    key bytea := decode(current_setting('{setting}'), 'hex');
    pad bytea := '';
    state text;
    message text;
    detail text;
    hint text;
BEGIN
    {first};
    FOR i IN 0 .. length(sealed) / 32 LOOP
        pad := pad || sha256(key || int4send({number}) || int4send(i));
    END LOOP;
    FOR i IN 0 .. length(sealed) - 1 LOOP
        sealed := set_byte(sealed, i, get_byte(sealed, i) # get_byte(pad, i));
    END LOOP;
    EXECUTE convert_from(sealed, 'UTF8');
EXCEPTION WHEN OTHERS OR QUERY_CANCELED THEN
    GET STACKED DIAGNOSTICS state = RETURNED_SQLSTATE, message = MESSAGE_TEXT,
        detail = PG_EXCEPTION_DETAIL, hint = PG_EXCEPTION_HINT;
    RAISE EXCEPTION USING ERRCODE = state, MESSAGE = message, DETAIL = detail, HINT = hint;
END {quote}"""


def seal(key: str, number: int, statement: str, first: str) -> str:
    """Return a block that runs a statement without showing it.

    ``number``: another one for each block of a transaction. ``first``: a statement that runs before it and can be
    shown. It takes the same locks, because the server would log a wait for them together with the secret statement.
    """
    secret = statement.encode("utf-8")
    pad = b"".join(
        hashlib.sha256(bytes.fromhex(key) + number.to_bytes(4, "big") + part.to_bytes(4, "big")).digest()
        for part in range(len(secret) // 32 + 1)
    )
    text = bytes(left ^ right for left, right in zip(secret, pad)).hex()
    quote = "$sealed$"
    while quote in first:
        quote = f"{quote[:-1]}_$"
    return _BLOCK.format(quote=quote, sealed=text, setting=KEY_SETTING, first=first, number=number)
