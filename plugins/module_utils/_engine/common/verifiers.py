# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize, check and compare verifiers of passwords, and compute fingerprints.

No message from here contains a password or a part of one. What PostgreSQL does is named after its source files;
``tests/server/passwords/test_verifiers.py`` compares it with servers and with libpq.
"""

from __future__ import annotations

import hashlib
import hmac
import re
import stringprep
import unicodedata
from dataclasses import dataclass, field
from typing import Literal

#: What a declared text is: a verifier of one of two kinds, or a plain password.
Kind = Literal["plain", "scram-sha-256", "md5"]
PLAIN: Kind = "plain"
SCRAM: Kind = "scram-sha-256"
MD5: Kind = "md5"

#: The longest verifier that PostgreSQL 18 stores (MAX_ENCRYPTED_PASSWORD_LEN in crypt.h).
MAX_VERIFIER_BYTES = 512

#: With more iterations a login would keep a server busy beyond cancelling.
MAX_ITERATIONS = 10_000_000

_FINGERPRINT_VERSION = b"1"

_KEY_BYTES = 32
_MD5 = re.compile(r"md5[0-9a-f]{32}")
# What strtol reads: white space of the C locale, a sign, digits.
_NUMBER = re.compile(r"[ \t\n\v\f\r]*[+-]?[0-9]+")
_LONG = 2**63
_BASE64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
# PostgreSQL 14 to 17 skip dollar signs in front and find a verifier behind them (strtok).
_LOOKALIKE = re.compile(r"md5[0-9a-f]{32}\Z|\$*SCRAM-SHA-256\$", re.ASCII | re.IGNORECASE)
# What files and copying leave around a text, besides what str.strip() removes.
_INVISIBLE = "\ufeff\u200b\u2060"


@dataclass(frozen=True)
class _Scram:
    iterations: int
    salt: bytes = field(repr=False)
    stored_key: bytes = field(repr=False)
    server_key: bytes = field(repr=False)


def detect_verifier_kind(text: str) -> Kind | None:
    """Return the kind of a verifier that every supported server stores as it is, None for any other text.

    ``get_password_type`` in crypt.c decides that. Where versions differ the answer is None: up to 17 a verifier can be
    longer than 512 bytes, and delimiters can be doubled or missing (see ``_parse``). A verifier with a number of
    iterations that ``problem_of`` refuses still is one.
    """
    if _MD5.fullmatch(text):
        return MD5
    return SCRAM if len(text) <= MAX_VERIFIER_BYTES and _parse(text) is not None else None


def find_password_problem(text: str, role: str) -> str | None:
    """Return what is wrong with a declared password, or None.

    An MD5 verifier contains the role's name. To recognize the verifier of an empty password it is computed, with as
    many iterations as the verifier says.
    """
    if not text:
        return "the password is empty"
    if "\0" in text:
        return "the password contains a NUL character"
    try:
        text.encode("utf-8")
    except UnicodeEncodeError:
        return "the password is not valid Unicode text"
    if detect_verifier_kind(text) is None:
        return _why_no_verifier(text)
    scram = _parse(text)
    if scram is not None and not 1 <= scram.iterations <= MAX_ITERATIONS:
        return f"the SCRAM verifier's number of iterations is not between 1 and {MAX_ITERATIONS:,}"
    return "the verifier is that of an empty password" if _is_of_empty(text, scram, role) else None


def _why_no_verifier(text: str) -> str | None:
    if len(text) > MAX_VERIFIER_BYTES and _parse(text) is not None:
        return f"the SCRAM verifier is longer than {MAX_VERIFIER_BYTES} bytes, which PostgreSQL 18 does not store"
    if detect_verifier_kind(text.strip().strip(_INVISIBLE).strip()) is not None:
        return "there is white space around the verifier"
    if _LOOKALIKE.match(text):
        return "the text looks like a verifier, but is none that every PostgreSQL version accepts"
    return None


def _is_of_empty(verifier: str, scram: _Scram | None, role: str) -> bool:
    if scram is None:
        return verifier == compute_md5_verifier("", role)
    # CREATE and ALTER ROLE compare only the server key (plain_crypt_verify in crypt.c).
    keys = _keys(b"", scram)
    return keys is not None and hmac.compare_digest(keys[1], scram.server_key)


def saslprep(text: str) -> bytes:
    """Return the bytes of a password that servers and libpq hash for SCRAM (``pg_saslprep`` in saslprep.c).

    It differs from RFC 4013. Non-ASCII spaces become spaces before anything is dropped; U+200B is both. Prohibited and
    unassigned characters and the direction of letters are checked before the normalization, so the result does not
    depend on the Unicode version. A text that fails a check is hashed as it is.
    """
    raw = text.encode("utf-8", "surrogatepass")
    if text.isascii():
        return raw
    mapped = "".join(
        " " if stringprep.in_table_c12(letter) else letter
        for letter in text
        if stringprep.in_table_c12(letter) or not stringprep.in_table_b1(letter)
    )
    if not mapped or any(map(_is_refused, mapped)) or not _has_one_direction(mapped):
        return raw
    return unicodedata.normalize("NFKC", mapped).encode("utf-8")


def _is_refused(letter: str) -> bool:
    """Return whether RFC 4013 prohibits a character, or Unicode 3.2 has none there."""
    tables = ("a1", "c12", "c21_c22", "c3", "c4", "c5", "c6", "c7", "c8", "c9")
    return any(getattr(stringprep, f"in_table_{table}")(letter) for table in tables)


def _has_one_direction(text: str) -> bool:
    """Return whether a text with right-to-left letters begins and ends with one and has no others (RFC 3454, section
    6).
    """
    right_to_left, left_to_right = stringprep.in_table_d1, stringprep.in_table_d2
    if not any(map(right_to_left, text)):
        return True
    return right_to_left(text[0]) and right_to_left(text[-1]) and not any(map(left_to_right, text))


def matches(password: str, verifier: str, role: str) -> bool | None:
    """Return whether a plain password fits the stored verifier of a role.

    Return None if that is impossible to tell: the text is no verifier, has too many iterations, or FIPS mode forbids
    the hash.
    """
    if _MD5.fullmatch(verifier):
        computed = compute_md5_verifier(password, role)
        return None if computed is None else hmac.compare_digest(computed, verifier)
    scram = _parse(verifier)
    keys = None if scram is None else _keys(saslprep(password), scram)
    if scram is None or keys is None:
        return None
    return hmac.compare_digest(b"".join(keys), scram.stored_key + scram.server_key)


def compute_md5_verifier(password: str, role: str) -> str | None:
    """Return the MD5 verifier of a password (``pg_md5_encrypt`` in md5_common.c), None if the host has no MD5."""
    salted = (password + role).encode("utf-8", "surrogatepass")
    try:
        return "md5" + hashlib.md5(salted, usedforsecurity=False).hexdigest()
    except (AttributeError, TypeError, ValueError):
        return None  # FIPS mode


def fingerprint(key: bytes, *, system_identifier: str, oid: int, role: str, encryption: str, password: str) -> bytes:
    """Return what is stored to recognize a declared password in later runs.

    Without the key it says nothing. Equal passwords of two roles or two clusters, or of a role that was created anew,
    have different fingerprints.
    """
    texts = (system_identifier, str(oid), role, encryption, password)
    parts = [_FINGERPRINT_VERSION, *(text.encode("utf-8", "surrogatepass") for text in texts)]
    # With their lengths in front, no two lists of parts give the same message.
    message = b"".join(len(part).to_bytes(4, "big") + part for part in parts)
    return hmac.new(key, message, hashlib.sha256).digest()


def _keys(password: bytes, scram: _Scram) -> tuple[bytes, bytes] | None:
    """Return StoredKey and ServerKey (RFC 5802, section 3), None if they cannot be computed."""
    if not 1 <= scram.iterations <= MAX_ITERATIONS:
        return None
    try:
        salted = hashlib.pbkdf2_hmac("sha256", password, scram.salt, scram.iterations)
    except ValueError:
        return None  # FIPS modules refuse short salts and few iterations
    client_key = hmac.new(salted, b"Client Key", hashlib.sha256).digest()
    server_key = hmac.new(salted, b"Server Key", hashlib.sha256).digest()
    return hashlib.sha256(client_key).digest(), server_key


def _parse(text: str) -> _Scram | None:
    """Take a verifier apart as all versions of ``parse_scram_secret`` in auth-scram.c do, None if they do not agree.

    Its form is SCRAM-SHA-256$COUNT:SALT$STORED:SERVER. Up to 17 delimiters in front of a field are skipped (strtok), 18
    takes them for empty fields (strsep). So a text with an empty field is a verifier for some of them at most.
    """
    scheme, dollar, rest = text.partition("$")
    count, colon, rest = rest.partition(":")
    salt, second_dollar, rest = rest.partition("$")
    stored, second_colon, server = rest.partition(":")
    if scheme != "SCRAM-SHA-256" or not (dollar and colon and second_dollar and second_colon):
        return None
    if not (salt and _NUMBER.fullmatch(count)):
        return None
    # Python reads no number of thousands of digits.
    if len(count) > MAX_VERIFIER_BYTES or not -_LONG <= int(count) < _LONG:
        return None
    salt_bytes, stored_key, server_key = (_decode_base64(part) for part in (salt, stored, server))
    if salt_bytes is None or stored_key is None or server_key is None:
        return None
    if len(stored_key) != _KEY_BYTES or len(server_key) != _KEY_BYTES:
        return None
    return _Scram(int(count), salt_bytes, stored_key, server_key)


def _decode_base64(text: str) -> bytes | None:
    """Decode as ``pg_b64_decode`` in base64.c does, None if the text is invalid.

    It takes no white space and requires padding. Unlike Python it ignores surplus bits and letters after the first
    ``=``.
    """
    result = bytearray()
    buffer = 0
    kept = 3
    for position, letter in enumerate(text):
        if letter == "=":
            if kept == 3:
                kept = position % 4 - 1
                if kept < 1:
                    return None
            value = 0
        else:
            value = _BASE64.find(letter)
            if value < 0:
                return None
        buffer = buffer << 6 | value
        if position % 4 == 3:
            result += buffer.to_bytes(3, "big")[:kept]
            buffer = 0
    return bytes(result) if len(text) % 4 == 0 else None
