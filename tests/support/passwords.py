# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Provide manifests and verifiers for password tests, without using the collection's code or libpq."""

from __future__ import annotations

import base64
import hashlib
import hmac
from collections.abc import Callable
from typing import Any

from tests.support.harness import Database, Result

AdminLogin = Callable[..., "dict[str, Any]"]

KEY = "0123456789abcdef-the-fingerprint-key"
#: Options for a run with fingerprints.
K: dict[str, Any] = {"fingerprint_key": KEY}

R: dict[str, Any] = {"roles": [{"name": "r", "password": "s3cret"}]}


def declare_password(password: Any, **more: Any) -> dict[str, Any]:
    """Return a manifest of one role with this password."""
    return {"roles": [{"name": "r", "password": password, **more}]}


def find_password_statements(result: Result) -> list[str]:
    """Return the statements that send a password."""
    return result.find_statements(r"PASSWORD '\*+'")


def make_scram_verifier(password: str, iterations: int = 4096, salt: bytes = b"sixteen bytes ok") -> str:
    """Return a SCRAM verifier. The password must be one that SASLprep leaves unchanged."""
    # PostgreSQL accepts any iteration count in a verifier. With an invalid count, the password need not match.
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, max(1, min(iterations, 200000)))
    stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = [base64.b64encode(part).decode() for part in (salt, stored, hmac.digest(salted, b"Server Key", "sha256"))]
    return f"SCRAM-SHA-256${iterations}:{parts[0]}${parts[1]}:{parts[2]}"


def make_md5_verifier(password: str, role: str) -> str:
    """Return an md5 verifier."""
    return "md5" + hashlib.md5((password + role).encode(), usedforsecurity=False).hexdigest()


def set_verifier(db: Database, verifier: str, role: str = "r") -> None:
    """Store a verifier directly. PostgreSQL 18 warns about md5."""
    db.sql(f"SET client_min_messages = error; ALTER ROLE {role} PASSWORD '{verifier}'; RESET client_min_messages")
