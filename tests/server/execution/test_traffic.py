# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that statements and round trips are recognized on the wire."""

from __future__ import annotations

import struct

import pytest

from tests.support.traffic import Traffic

STARTUP = struct.pack("!II", 8, 196608)
TLS = struct.pack("!II", 8, 80877103)


def build_message(kind: bytes, body: bytes = b"") -> bytes:
    return kind + struct.pack("!I", len(body) + 4) + body


READY = build_message(b"Z", b"I")


def build_query(text: bytes) -> bytes:
    return build_message(b"Q", text + b"\0")


def build_parse(text: bytes, name: bytes = b"") -> bytes:
    return build_message(b"P", name + b"\0" + text + b"\0" + struct.pack("!H", 0))


def build_bind(*values: bytes | None, name: bytes = b"") -> bytes:
    encoded = b"".join(
        struct.pack("!i", -1) if value is None else struct.pack("!i", len(value)) + value for value in values
    )
    return build_message(
        b"B", b"\0" + name + b"\0" + struct.pack("!HH", 0, len(values)) + encoded + struct.pack("!H", 0)
    )


EXECUTE, SYNC = build_message(b"E", b"\0" + struct.pack("!I", 0)), build_message(b"S")


def log_in() -> Traffic:
    traffic = Traffic()
    traffic.read_requests(STARTUP)
    traffic.read_answers(build_message(b"R", struct.pack("!I", 0)) + READY)
    return traffic


def test_login_and_tls_request_are_round_trips() -> None:
    traffic = Traffic()
    traffic.read_requests(TLS)
    traffic.read_answers(b"N")
    traffic.read_requests(STARTUP)
    traffic.read_answers(build_message(b"R", struct.pack("!I", 10)))
    traffic.read_requests(build_message(b"p", b"SCRAM"))
    traffic.read_answers(build_message(b"R", struct.pack("!I", 0)) + READY)
    assert (traffic.login, traffic.round_trips, traffic.statements) == (3, 3, [])


def test_pipeline_is_one_round_trip() -> None:
    traffic = log_in()
    traffic.read_requests(
        build_parse(b"SELECT 1") + build_bind() + EXECUTE + build_parse(b"SELECT 2") + build_bind() + EXECUTE + SYNC
    )
    traffic.read_answers(build_message(b"C", b"SELECT 1\0") * 2 + READY)
    traffic.read_requests(build_query(b"COMMIT"))
    traffic.read_answers(build_message(b"C", b"COMMIT\0") + READY)
    assert traffic.trips == [["SELECT 1", "SELECT 2"], ["COMMIT"]]
    assert traffic.round_trips == 3


@pytest.mark.parametrize("size", [1, 3, 7, 1000])
def test_messages_can_arrive_in_pieces(size: int) -> None:
    traffic = Traffic()
    requests = TLS + STARTUP + build_parse(b"SELECT $1", b"p") + build_bind(b"it's", name=b"p") + EXECUTE + SYNC
    for start in range(0, len(requests), size):
        traffic.read_requests(requests[start : start + size])
    answers = b"N" + READY + build_message(b"D", b"x" * 50) + READY
    for start in range(0, len(answers), size):
        traffic.read_answers(answers[start : start + size])
    assert traffic.statements == ["SELECT $1"]
    assert (traffic.login, len(traffic.trips)) == (2, 1)
