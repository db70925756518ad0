# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Build verifiers and decrypt sealed statements, without the collection's code."""

from __future__ import annotations

import base64
import hashlib
import hmac
import re


def opened(block: str, key: str) -> bytes:
    """Decrypt the statement in a sealed DO block, as the block's PL/pgSQL loop does."""
    match = re.search(r"sealed bytea := '\\x([0-9a-f]*)'", block)
    number = re.search(r"int4send\((\d+)\)", block)
    assert match
    assert number
    sealed = bytes.fromhex(match.group(1))
    pad = b""
    for part in range(len(sealed) // 32 + 1):
        counters = int(number.group(1)).to_bytes(4, "big") + part.to_bytes(4, "big")
        pad += hashlib.sha256(bytes.fromhex(key) + counters).digest()
    return bytes(left ^ right for left, right in zip(sealed, pad))


def scram(password: str, iterations: int = 4096) -> str:
    """Return a SCRAM-SHA-256 verifier with a fixed salt, in the format of pg_authid.rolpassword."""
    salt = b"0123456789abcdef"
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, max(iterations, 1))
    client = hmac.new(salted, b"Client Key", hashlib.sha256).digest()
    server = hmac.new(salted, b"Server Key", hashlib.sha256).digest()
    stored = hashlib.sha256(client).digest()
    parts = [base64.b64encode(part).decode() for part in (salt, stored, server)]
    return f"SCRAM-SHA-256${iterations}:{parts[0]}${parts[1]}:{parts[2]}"
