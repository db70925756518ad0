# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Encrypt secrets, so that neither the server's log nor ``pg_stat_statements`` shows them.

``log_statement``, ``log_min_duration_statement`` and ``log_min_error_statement`` write whole statements with their
parameters, and only a superuser can turn them off. The server therefore generates a key for the transaction and keeps
it in a setting. The key appears only in a query result, and results are not logged.

A value is decrypted by an expression, and never becomes part of a statement's text. ALTER ROLE accepts no expressions,
so a DO block decrypts and executes the whole statement, and re-raises errors without the context that would quote it.
"""

from __future__ import annotations

import hashlib

from ..common.driver import Connection
from .queries import fetch, select_nested_logs

#: The setting that holds the key until the transaction ends.
KEY_SETTING = "role_reconcile.key"

#: Generates the key. Until the transaction ends, it also turns off the logging and tracking of nested statements, where
#: the role has the SET privilege. In PostgreSQL 18 and later, the warning about MD5 verifiers would quote them too.
PRELUDE = f"""
WITH quiet AS (
    SELECT name, value FROM ({select_nested_logs()}) AS logs WHERE has_parameter_privilege(name, 'SET')
    UNION ALL
    SELECT 'md5_password_warnings', 'off' WHERE current_setting('md5_password_warnings', true) = 'on'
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

# Only bit strings have an XOR operator. Their binary form starts with four bytes for the length (varbit.c).
_DIGEST = """substring(varbit_send(
    X'{sealed}'
    # ('x' || encode(sha256(decode(current_setting('{setting}'), 'hex') || int4send({number})), 'hex'))::bit(256)
) FROM 5)"""


def begin_sealing(connection: Connection) -> str:
    """Run ``PRELUDE`` in the open transaction, and return the hexadecimal key, which replaces any earlier one."""
    (rows,) = fetch(connection, [(PRELUDE, ())])
    return str(rows[0][0])


def seal(key: str, number: int, statement: str, first: str) -> str:
    """Return a DO block that executes a statement without revealing it.

    Args:
        key: The key that ``begin_sealing`` returned in this transaction.
        number: The block's nonce, which must be unique within the transaction.
        statement: The statement that contains a secret.
        first: A harmless statement that runs first and takes the same locks. Otherwise, ``log_lock_waits`` would log
            the secret statement.
    """
    secret = statement.encode("utf-8")
    prefix = bytes.fromhex(key) + number.to_bytes(4, "big")
    pad = b""
    for counter in range(len(secret) // 32 + 1):
        pad += hashlib.sha256(prefix + counter.to_bytes(4, "big")).digest()
    quote = "$sealed$"
    while quote in first:
        quote = f"{quote[:-1]}_$"
    return _BLOCK.format(quote=quote, sealed=_xor(secret, pad).hex(), setting=KEY_SETTING, first=first, number=number)


def seal_digest(key: str, number: int, digest: bytes) -> str:
    """Return a bytea expression that evaluates to a 32-byte secret. ``key`` and ``number`` are as for ``seal``."""
    pad = hashlib.sha256(bytes.fromhex(key) + number.to_bytes(4, "big")).digest()
    return _DIGEST.format(sealed=_xor(digest, pad).hex(), setting=KEY_SETTING, number=number)


def _xor(secret: bytes, pad: bytes) -> bytes:
    return bytes(left ^ right for left, right in zip(secret, pad))
