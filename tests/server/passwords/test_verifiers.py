# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare verifier recognition and SASLprep in `verifiers.py` with the server and libpq."""

from __future__ import annotations

import base64
import functools
import hashlib
import hmac
import stringprep
import unicodedata
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common import verifiers
from hypothesis import assume, given
from hypothesis import strategies as st
from psycopg import sql

from tests.support.harness import Cluster
from tests.support.properties import examples, seed_by_version

ROLE = 'verified o\'r "not" é'
PASSWORD = "pénçil Ⅸ"


@contextmanager
def create_role(server: Cluster) -> Iterator[None]:
    """Create a login.

    The server hashes with MD5, which is fast and affects only strings that are not verifiers.
    """
    name = sql.Identifier(ROLE)
    connection = server.connection
    connection.execute(sql.SQL("CREATE ROLE {} LOGIN").format(name))
    connection.execute("SET password_encryption = 'md5'")
    try:
        yield
    finally:
        connection.execute("RESET password_encryption")
        connection.execute(sql.SQL("DROP ROLE {}").format(name))


def store_password(server: Cluster, text: str) -> str | None:
    """Set this string as a password and return the value that the server stored."""
    server.connection.execute(sql.SQL("ALTER ROLE {} PASSWORD {}").format(sql.Identifier(ROLE), sql.Literal(text)))
    row = server.connection.execute("SELECT rolpassword FROM pg_authid WHERE rolname = %s", [ROLE]).fetchone()
    assert row is not None
    stored: str | None = row[0]
    return stored


def encode(part: bytes) -> str:
    return base64.b64encode(part).decode("ascii")


def compute_keys(password: str, salt: bytes, count: int) -> tuple[bytes, bytes]:
    salted = hashlib.pbkdf2_hmac("sha256", verifiers.saslprep(password), salt, count)
    client = hmac.new(salted, b"Client Key", hashlib.sha256).digest()
    return hashlib.sha256(client).digest(), hmac.new(salted, b"Server Key", hashlib.sha256).digest()


STORED, SERVER = map(encode, compute_keys(PASSWORD, b"0123456789abcdef", 1))
SALT = encode(b"0123456789abcdef")


def format_verifier(count: str = "1", salt: str = SALT, stored: str = STORED, server: str = SERVER) -> str:
    return f"SCRAM-SHA-256${count}:{salt}${stored}:{server}"


MD5 = "md5" + "0123456789abcdef" * 2

#: Strings that resemble a verifier, each with a different deviation.
NEAR = [
    *(format_verifier(count) for count in ("4096", "+1", "-1", "0", "001", " 1", "\t\n\v\f\r 1", "1 ", "\x1c1", "\u00a01", "", "+", "--1")),
    *(format_verifier(count) for count in ("0x1", "1_0", "1.", "1e1", "\u0661", ":1", "::1", "$1", "4294967297", "-9223372036854775808")),
    *(format_verifier(count) for count in ("9223372036854775807", "9223372036854775808", "-9223372036854775809", "9" * 100)),
    *(format_verifier(salt=salt) for salt in ("", "A", "AA", "AAA", "AAAA", "A===", "AA==", "AA=", "AAA=", "AA=A", "====", "=AAA", "A=AA")),
    *(format_verifier(salt=salt) for salt in ("AA==AAAA", "AAA=AAAA", "AA==A===", "AAAA====", "QR==", "AA-_", "AA A", "AA\nA", "AAA~", "AAAé")),
    *(format_verifier(salt=salt) for salt in ("$AAAA", "$$AAAA", ":AAAA", "AAAA$", "AAAA:AAAA")),
    *(format_verifier(stored=key) for key in ("", ":", STORED[:-1], STORED[:-1] + "A", STORED[4:], "AAAA" + STORED, "$" + STORED)),
    *(format_verifier(stored=key) for key in (":" + STORED, STORED + ":", STORED[:-2] + "B=", STORED[:40] + "AA==", STORED + "AAAA")),
    *(format_verifier(server=key) for key in ("", ":", SERVER[:-1], SERVER[:-1] + "A", SERVER[4:], "AAAA" + SERVER, "$" + SERVER)),
    *(format_verifier(server=key) for key in (":" + SERVER, SERVER + ":", SERVER + "$", SERVER + " ", SERVER + "\n", SERVER + "AAAA")),
    *(around.format(format_verifier()) for around in (" {}", "\n{}", "\ufeff{}", "${}", "$${}", ":{}", "{}\u00a0", "x{}")),
    *(around.format(MD5) for around in ("{}", " {}", "{}\n", "${}", "{}0", "x{}")),
    *(format_verifier().replace("SCRAM-SHA-256", name) for name in ("scram-sha-256", "SCRAM-SHA-1", "SCRAM-SHA-256-PLUS", "SCRAM-SHA-512", "")),
    *(format_verifier("0" * (length - len(format_verifier())) + "1") for length in (511, 512, 513, 514)),
    *(format_verifier(salt="A" * (length - len(format_verifier(salt="")))) for length in (508, 509, 510, 511, 512, 513, 514, 515, 516, 4000)),
    MD5.upper(), "MD5" + MD5[3:], MD5[:-1], MD5[:-1] + "g", MD5[:-1] + "A", MD5[:-1] + "é", "md5", "SCRAM-SHA-256", "SCRAM-SHA-256$",
    "SCRAM-SHA-256$1", "SCRAM-SHA-256$1:", "SCRAM-SHA-256$1:AAAA", "SCRAM-SHA-256$1:AAAA$", "$", ":", "$:$:", "pencil",
]  # fmt: skip


def split_field(text: str, delimiter: str, version: int) -> tuple[str, str]:
    """Return a field and the remainder, as split by strtok (before PostgreSQL 18) or strsep (18 and later)."""
    field, _delimiter, rest = (text.lstrip(delimiter) if version < 18 else text).partition(delimiter)
    return field, rest


def is_stored(text: str, version: int) -> bool:
    """Return whether this version accepts the string as a verifier. Versions differ only in how they split fields."""
    if verifiers.detect_verifier_kind(text) == "md5":
        return True
    scheme, rest = split_field(text, "$", version)
    count, rest = split_field(rest, ":", version)
    salt, rest = split_field(rest, "$", version)
    stored, server = split_field(rest, ":", version)
    if version >= 18:
        count, salt = count or "0", salt or "AAAA"
    return (
        scheme == "SCRAM-SHA-256" and verifiers._parse_scram(format_verifier(count, salt, stored, server)) is not None
    )


def compare_with_server(server: Cluster, text: str) -> bool:
    """Check that the module and the server agree, and return whether the server stores the string unchanged."""
    kind = verifiers.detect_verifier_kind(text)
    if server.version >= 18 and is_stored(text, 18) and len(text) > 512:
        with pytest.raises(psycopg.errors.ProgramLimitExceeded):
            store_password(server, text)
        assert kind is None
        return False
    stored = store_password(server, text) == text
    assert stored == is_stored(text, server.version), ascii(text)
    assert stored or kind is None, ascii(text)
    if stored and kind is None:
        # Some versions accept it. The module refuses it, even as a plain password.
        assert verifiers.find_password_problem(text, ROLE)
    return stored


def test_near_verifiers_are_classified_as_on_the_server(server: Cluster) -> None:
    with create_role(server):
        stored = [text for text in NEAR if compare_with_server(server, text)]
    agreed = {text for text in NEAR if verifiers.detect_verifier_kind(text)}
    assert len(agreed) > 20 and len(NEAR) - len(agreed) > 90
    # Each version accepts some strings that others reject.
    assert agreed < set(stored)


def is_slow(text: str) -> bool:
    """Return whether the server would iterate for a long time to check for an empty password."""
    digits = "".join(letter for letter in text.lstrip("$")[14:].lstrip(":").partition(":")[0] if letter in "0123456789")
    return bool(digits) and min(int(digits) % 2**32, -int(digits) % 2**32) > 20000


@st.composite
def draw_mutated_verifier(draw: st.DrawFn) -> str:
    """Draw a verifier with some random changes."""
    text = draw(
        st.sampled_from(
            [
                format_verifier(),
                format_verifier("4096"),
                format_verifier(salt="AA=="),
                format_verifier(salt="AAA="),
                MD5,
            ]
        )
    )
    alphabet = st.sampled_from("$:=+-/ \t\n\v0123456789aAfFgGzZ_é\u00a0")
    for _accident in range(draw(st.integers(1, 3))):
        delimiters = [position for position, letter in enumerate(text) if letter in "$:="]
        position_ = draw(st.one_of(st.integers(0, len(text)), st.sampled_from(delimiters or [0])))
        kind = draw(st.sampled_from(["insert", "replace", "delete", "double", "swap", "case", "move"]))
        letter = draw(alphabet)
        before, at, after = text[:position_], text[position_ : position_ + 1], text[position_ + 1 :]
        text = {
            "insert": before + letter + at + after,
            "replace": before + letter + after,
            "delete": before + after,
            "double": before + at + at + after,
            "swap": before + after[:1] + at + after[1:],
            "case": before + at.swapcase() + after,
            "move": after + before + at,
        }[kind]
    return text


def test_mutated_verifiers_are_classified_like_on_the_server(server: Cluster) -> None:
    @seed_by_version(server.version)
    @examples(30)
    @given(draw_mutated_verifier())
    def check(text: str) -> None:
        assume(text and not is_slow(text))
        compare_with_server(server, text)

    with create_role(server):
        check()


def test_verifier_of_an_empty_password_is_recognized(server: Cluster) -> None:
    stored, checked = map(encode, compute_keys("", b"0123456789abcdef", 10))
    with create_role(server):
        for text, empty in [
            (format_verifier("10", stored=stored, server=checked), True),
            (format_verifier("10", server=checked), True),
            (format_verifier("10", stored=stored), False),
            (format_verifier("11", stored=stored, server=checked), False),
            (verifiers.compute_md5_verifier("", ROLE), True),
            (verifiers.compute_md5_verifier("", "somebody else"), False),
        ]:
            assert (store_password(server, text) is None) is empty
            assert bool(verifiers.find_password_problem(text, ROLE)) is empty


def test_unusual_verifiers_work_for_login(server: Cluster) -> None:
    """The module sends them unchanged."""
    salts = {salt: verifiers._decode_base64(salt) for salt in (SALT, "AA==", "QR==", "AA=A", "AA==AAAA")}
    address = {**server.address("postgres"), "host": "127.0.0.1", "user": ROLE, "require_auth": "scram-sha-256"}
    if psycopg.pq.version() < 160000:
        del address["require_auth"]
    with create_role(server):
        for count in ("1", "4096", "+4096", " 4096", "04096"):
            for salt, decoded in salts.items():
                text = format_verifier(count, salt, *map(encode, compute_keys(PASSWORD, decoded, int(count))))
                assert verifiers.find_password_problem(text, ROLE) is None
                assert store_password(server, text) == text
                psycopg.connect(**address, password=PASSWORD).close()
                with pytest.raises(psycopg.OperationalError):
                    psycopg.connect(**address, password="wrong")


# --- SASLprep ---

#: The tables in RFC 3454.
TABLES: list[Any] = [getattr(stringprep, name) for name in dir(stringprep) if name.startswith("in_table_")]


@functools.cache
def list_special_characters() -> list[str]:
    """Return the characters at the range boundaries of these tables, and those that normalization changes."""
    characters: list[str] = []
    before: Any = None
    # Beyond these, only tag and private-use characters are assigned.
    for code in [
        *range(1, 0xD800),
        *range(0xE000, 0x30010),
        *range(0xDFFF0, 0xE0200),
        *range(0xEFFF0, 0xF0010),
        0x10FFFF,
    ]:
        letter = chr(code)
        classes = [bool(table(letter)) for table in TABLES]
        if classes != before:
            characters += [letter] if code in (1, 0xE000) else [chr(code - 1), letter]
        elif not 0xAC00 < code < 0xD7A3 and unicodedata.normalize("NFKC", letter) != letter:
            characters.append(letter)
        before = classes
    return characters


LETTERS = st.one_of(
    st.characters(exclude_categories=["Cs"], exclude_characters="\0"),
    st.sampled_from("aZ1 \u00a0\u00ad\u200b\u200d\u3000\u0301\u0323\u0340\u05d0\u0627\u0661\u1100\u1161\u11a7\u11a8\u2168\ufeff\ufdfa"),
    st.characters(max_codepoint=0x7FF, exclude_characters="\0"),
)  # fmt: skip


@pytest.mark.versions(min=16)
def test_module_and_libpq_hash_equally(server: Cluster) -> None:
    """libpq uses the session's number of iterations, so this is fast."""
    with psycopg.connect(autocommit=True, **server.address("postgres")) as connection:
        connection.execute("SET scram_iterations = 1")

        def check(text: str) -> None:
            verifier = connection.pgconn.encrypt_password(text.encode("utf-8"), b"r", b"scram-sha-256").decode("ascii")
            assert verifiers.matches(text, verifier, "r"), ascii(text)

        letters = list_special_characters()
        assert len(letters) > 6000
        for letter in letters:
            for around in ("{}", "a{}", "\u05d0{}\u05d0"):
                check(around.format(letter))
        seed_by_version(server.version)(examples(60)(given(st.text(LETTERS, min_size=1, max_size=12))(check)))()


@pytest.mark.parametrize("encryption", ["scram-sha-256", "md5"])
def test_module_and_server_hash_equally(server: Cluster, encryption: str) -> None:
    @seed_by_version(server.version)
    @examples(2)
    @given(st.text(LETTERS, min_size=1, max_size=12))
    def check(text: str) -> None:
        stored = store_password(server, text)
        assert verifiers.detect_verifier_kind(stored) == encryption
        assert verifiers.matches(text, stored, ROLE) is True
        assert verifiers.matches(text + "x", stored, ROLE) is False

    with create_role(server):
        server.connection.execute(f"SET password_encryption = '{encryption}'")
        check()
