# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test sealed statements, which can be read only with the transaction's key."""

from __future__ import annotations

import re

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.sealed import KEY_SETTING, PRELUDE, seal
from ansible_collections.pg_access.reconcile.tests.support.unit.passwords import opened

KEY = "0123456789abcdef" * 4
SECRET = "ALTER ROLE \"app\" PASSWORD 'hush größe'"


@pytest.mark.parametrize("length", [1, 31, 32, 33, 63, 64, 65, 1000])
def test_statement_of_any_length_can_be_unsealed_with_the_key(length: int) -> None:
    assert opened(seal(KEY, 0, "x" * length, "NULL"), KEY) == b"x" * length


def test_sealed_statement_reveals_no_plaintext() -> None:
    block = seal(KEY, 3, SECRET, 'ALTER ROLE "app"')
    assert opened(block, KEY).decode() == SECRET
    for part in ("hush", b"hush".hex(), "PASSWORD", SECRET.encode().hex()[:16], KEY):
        assert part not in block
    assert opened(block, KEY[::-1]) != SECRET.encode()


def test_no_two_blocks_of_a_transaction_share_a_pad() -> None:
    blocks: set[str] = {str(re.search(r"\\x([0-9a-f]+)", seal(KEY, number, "x" * 64, "NULL"))) for number in range(3)}
    assert len(blocks) == 3
    sealed = [bytes.fromhex(re.findall(r"\\x([0-9a-f]+)", seal(KEY, n, "x" * 64, "NULL"))[0]) for n in (0, 1)]
    assert sealed[0][:32] != sealed[0][32:]
    assert not {sealed[0][:32], sealed[0][32:]} & {sealed[1][:32], sealed[1][32:]}


def test_the_locking_statement_runs_first_and_is_readable() -> None:
    block = seal(KEY, 0, SECRET, 'ALTER ROLE "app"')
    assert re.search(r'BEGIN\s+ALTER ROLE "app";\s+FOR', block)


@pytest.mark.parametrize("name", ["$sealed$", "$sealed_$ $sealed$", "{quote}", "a'b\\"])
def test_role_name_cannot_terminate_the_block(name: str) -> None:
    first = f'ALTER ROLE "{name}"'
    block = seal(KEY, 0, SECRET, first)
    quote = block.split()[1]
    assert re.fullmatch(r"\$sealed_*\$", quote)
    assert block.count(quote) == 2
    assert block.endswith(f"END {quote}")
    assert f"{first};" in block


def test_error_is_reraised_without_its_context() -> None:
    block = seal(KEY, 0, SECRET, "NULL")
    assert "EXCEPTION WHEN OTHERS OR QUERY_CANCELED" in block
    assert "RAISE EXCEPTION USING ERRCODE = state, MESSAGE = message, DETAIL = detail, HINT = hint" in block
    assert "PG_EXCEPTION_CONTEXT" not in block


def test_key_is_generated_by_the_server_and_is_transaction_local() -> None:
    assert re.search(rf"SELECT set_config\('{KEY_SETTING}',[^;]*gen_random_uuid\(\).*?'hex'\), true\)", PRELUDE, re.S)
    assert f"current_setting('{KEY_SETTING}')" in seal(KEY, 0, SECRET, "NULL")
    # Nothing outlives the transaction.
    assert PRELUDE.count("set_config(") == len(re.findall(r"set_config\(.*?, true\)", PRELUDE, re.S)) > 1
