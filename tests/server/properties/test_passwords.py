# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that any string works as a password, and that the next run changes nothing.

The module, the server and the client library must agree on SASLprep, which maps spaces, removes some characters and
composes others. If a string contains prohibited characters, characters unassigned in Unicode 3.2, or invalid
right-to-left text, its raw bytes are used as the password.
"""

from __future__ import annotations

import re
import unicodedata

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.verifiers import _PLACEHOLDERS
from hypothesis import assume, given, note
from hypothesis import strategies as st

from tests.support.harness import Cluster, Database, Runner
from tests.support.passwords import K, find_password_statements
from tests.support.properties import examples

#: Characters that SASLprep treats specially.
EDGES = (
    "\u00a0\u1680\u2000\u2003\u200b\u202f\u205f\u3000"  # spaces, mapped to a space
    "\u00ad\u034f\u1806\u180b\u200c\u200d\u2060\ufe00\ufe0f\ufeff"  # mapped to nothing
    "\u00aa\u2168\uff21\ufb01\u00bd\u2460\u212b\u1e9b\u0323"  # NFKC
    "e\u0301\u0344\u1100\u1161\u11a8\uac00"  # combining, Hangul
    "\u0627\u0628\u05d0\u0661\u06f1\u200e\u200f\u202e"  # right to left
    "\u0001\u007f\u0080\u009f\u2028\u06dd\u070f"  # control
    + "\ue000\U000f0000\ufdd0\ufffe\uffff\U0001ffff"  # private use, noncharacters
    "\ufff9\ufffd\u2ff0\u0340\U000e0001\U000e0041"  # inappropriate for plain text
    "\u0221\u0234\u1d79\u20b9\u0560\U0001f600\U0001f9d1\u1f100"  # unassigned in Unicode 3.2
    "\u0041\u00df\u0130\u017f\u03c2'\"\\ \t\n%${}"
)

CHARACTERS = st.one_of(
    st.sampled_from(EDGES),
    st.characters(exclude_categories=["Cs"], exclude_characters="\0"),
    st.characters(max_codepoint=127, exclude_characters="\0"),
)


def is_allowed(text: str) -> bool:
    """Return whether a text is not refused for its line break or as a placeholder. Other tests cover those cases."""
    bare = text.strip()
    is_placeholder = any(re.fullmatch(pattern, bare, re.DOTALL) for pattern, _problem in _PLACEHOLDERS)
    return bool(bare) and not is_placeholder and text[-1] not in "\r\n"


PASSWORDS = st.text(CHARACTERS, min_size=1, max_size=12).filter(is_allowed)


def looks_like_a_verifier(text: str) -> bool:
    """Return whether the validator could reject the string as an invalid verifier. Other tests cover that case."""
    bare = text.strip()
    return bool(re.match(r"(?i)md5[0-9a-f]{32}$|scram-sha-256\$", bare))


def describe(text: str) -> str:
    return " ".join(f"U+{ord(character):04X} {unicodedata.name(character, '?')}" for character in text)


@pytest.mark.slow(ci=False)
@pytest.mark.each_version
@given(passwords=st.lists(PASSWORDS, min_size=1, max_size=12))
@examples()
def test_any_text_works_as_a_password(server: Cluster, runner: Runner, passwords: list[str]) -> None:
    assume(not any(looks_like_a_verifier(text) for text in passwords))
    db = Database(server, runner)
    try:
        manifest = {
            "roles": [{"name": f"r{number}", "password": password} for number, password in enumerate(passwords)]
        }
        result = db.reconcile(manifest, **K)
        assert not result.failed, result
        assert len(find_password_statements(result)) == len(passwords)
        for number, password in enumerate(passwords):
            note(describe(password))
            assert db.logs_in(f"r{number}", password), describe(password)
        for how in ("on_change", "on_drift"):
            again = db.reconcile(manifest, update_password=how, **K)
            assert again.sql == [], [describe(password) for password in passwords]
    finally:
        db.close()


@given(passwords=st.lists(PASSWORDS, min_size=1, max_size=12))
@examples(0.4)
def test_module_and_server_hash_equally(server: Cluster, runner: Runner, passwords: list[str]) -> None:
    """Each recognizes the other's verifier."""
    assume(not any(looks_like_a_verifier(text) for text in passwords))
    db = Database(server, runner)
    try:
        roles = [{"name": f"r{number}", "password": password} for number, password in enumerate(passwords)]
        hashed_there = {"roles": [{**role, "password_encryption": "server"} for role in roles]}
        result = db.reconcile(hashed_there, **K)
        assert not result.failed, result
        for number, password in enumerate(passwords):
            assert db.logs_in(f"r{number}", password), describe(password)
        for manifest in (hashed_there, {"roles": roles}):
            again = db.reconcile(manifest, update_password="on_drift", **K)
            assert again.sql == [], [describe(password) for password in passwords]
    finally:
        db.close()


@given(left=PASSWORDS, right=PASSWORDS)
@examples(0.6)
def test_another_text_is_a_change(server: Cluster, runner: Runner, left: str, right: str) -> None:
    """Afterward, only the new password works, unless SASLprep normalizes both to the same string."""
    assume(left != right and not looks_like_a_verifier(left) and not looks_like_a_verifier(right))
    db = Database(server, runner)
    try:
        for password in (left, right):
            result = db.reconcile({"roles": [{"name": "r", "password": password}]}, **K)
            assert not result.failed, result
            assert len(find_password_statements(result)) == 1
        assert db.logs_in("r", right), describe(right)
        if left.isascii() and right.isascii():
            assert not db.logs_in("r", left), (left, right)
    finally:
        db.close()
