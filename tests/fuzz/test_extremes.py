# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test inputs that random generation would not find: special files, YAML bombs and enormous values."""

from __future__ import annotations

import json
import os
import pwd
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS

from tests.support.fuzz.caller import LARGEST, Answer, call_module, check_answer, check_paths, require
from tests.support.fuzz.generators import LONG, MARKER, SEEDS, Call

KEY = "k-0123456789abcdef0123"


def call_with_options(**arguments: Any) -> Answer:
    call = Call({"login_db": "app", **arguments})
    answer = call_module(call)
    check_answer(call, answer, "extremes")
    return answer


def call_with_file(path: Path | str) -> Answer:
    return call_with_options(manifest=[str(path)], fingerprint_key=KEY)


@pytest.mark.parametrize("number", range(len(SEEDS)))
def test_seeds_are_valid(number: int) -> None:
    # Every seed reaches the connection step, so a mutated seed can fail only because of its mutation.
    call = Call({**SEEDS[number], "login_db": "app"})
    answer = call_module(call)
    assert answer.outcome == "connection_failed", answer.output
    assert answer.connects == 1


def test_seeds_use_every_field() -> None:
    # This fails for a new section or field until a seed uses it.
    def list_fields(options: dict[str, Any], path: str = "") -> set[str]:
        paths = set()
        for name, option in options.items():
            paths.add(f"{path}{name}")
            for key in ("options", "values", "of_dict"):
                paths |= list_fields(option.get(key, {}), f"{path}{name}.")
        return paths

    def used(value: Any, options: dict[str, Any], path: str = "") -> set[str]:
        found: set[str] = set()
        for item in value if isinstance(value, list) else [value]:
            for key, inner in item.items() if isinstance(item, dict) else ():
                if key not in options:
                    continue
                found.add(f"{path}{key}")
                for below in ("options", "of_dict"):
                    found |= used(inner, options[key].get(below, {}), f"{path}{key}.")
                if "values" in options[key]:
                    for each in inner.values():
                        found |= used(each, options[key]["values"], f"{path}{key}.")
        return found

    wanted = list_fields(SECTIONS)
    assert wanted - set().union(*(used(seed, SECTIONS) for seed in SEEDS)) == set()


# Special files


def _create_loop(directory: Path) -> Path:
    (directory / "a").symlink_to(directory / "b")
    (directory / "b").symlink_to(directory / "a")
    return directory / "a"


def _create_pipe(directory: Path) -> Path:
    os.mkfifo(directory / "pipe")
    return directory / "pipe"


def _create_link_to_pipe(directory: Path) -> Path:
    (directory / "link").symlink_to(_create_pipe(directory))
    return directory / "link"


def _create_sparse_file(directory: Path) -> Path:
    path = directory / "sparse.yml"
    with path.open("wb") as stream:
        stream.truncate(10**12)
    return path


def _write_file(content: bytes) -> Callable[[Path], Path]:
    def make(directory: Path) -> Path:
        path = directory / "m.yml"
        path.write_bytes(content)
        return path

    return make


FILES: dict[str, Callable[[Path], Path | str]] = {
    "missing": lambda directory: directory / "nowhere.yml",
    "directory": lambda directory: directory,
    "below a file": lambda directory: _write_file(b"roles: []")(directory) / "m.yml",
    "loop": _create_loop,
    "pipe": _create_pipe,
    "link to a pipe": _create_link_to_pipe,
    "socket or device": lambda _directory: "/dev/null",
    "endless": lambda _directory: "/dev/zero",
    "standard input": lambda _directory: "/dev/stdin",
    "a terabyte": _create_sparse_file,
    "relative": lambda _directory: "m.yml",
    "empty name": lambda _directory: "",
    "NUL in the name": lambda _directory: "/tmp/a\0b",
    "surrogate in the name": lambda _directory: "/tmp/\ud800",
    "long name": lambda _directory: "/" + "x" * 100_000,
    "many parts": lambda _directory: "/x" * 5000,
    "home": lambda _directory: "~nobody-of-that-name/m.yml",
    "empty": _write_file(b""),
    "spaces": _write_file(b" \n\n"),
    "comment": _write_file(b"# nothing\n"),
    "BOM alone": _write_file(b"\xef\xbb\xbf"),
    "binary": _write_file(bytes(range(256)) * 10),
    "UTF-16": _write_file("roles: []\n".encode("utf-16")),
    "two documents": _write_file(b"roles: []\n---\nroles: []\n"),
    "a list": _write_file(b"- roles\n"),
    "a scalar": _write_file(b"roles\n"),
    "NUL": _write_file(b"roles: [{name: 'a\0b'}]\n"),
}


@pytest.mark.parametrize("make", FILES.values(), ids=FILES)
def test_special_files_are_refused(make: Callable[[Path], Path | str], tmp_path: Path) -> None:
    assert call_with_file(make(tmp_path)).outcome == "manifest_invalid"


def test_unreadable_file(tmp_path: Path) -> None:
    path = _write_file(b"roles: []")(tmp_path)
    # This also imports the code while it is readable.
    assert call_with_file(path).outcome == "connection_failed"
    path.chmod(0)
    user = os.geteuid()
    # Root can read everything.
    os.seteuid(user or pwd.getpwnam("nobody").pw_uid)
    try:
        assert call_with_file(path).outcome == "manifest_invalid"
    finally:
        os.seteuid(user)


# YAML bombs


def _build_bomb(first: str, each: str, last: str) -> str:
    lines = [f"l0: &l0 {first}"]
    lines += [f"l{number}: &l{number} {each.replace('@', f'*l{number - 1}')}" for number in range(1, 12)]
    return "\n".join([*lines, last.replace("@", "*l11")]) + "\n"


_TEN = "[" + ", ".join(["@"] * 10) + "]"

BOMBS = {
    "lists": _build_bomb("[x, x]", _TEN, "roles: @"),
    "lists in a role": _build_bomb("[x, x]", _TEN, "roles: [{name: x, nonsense: @}]"),
    "lists as a password": _build_bomb("[x, x]", _TEN, "roles: [{name: x, password: @}]"),
    "dicts": _build_bomb("{x: x}", "{" + ", ".join(f"k{n}: @" for n in range(10)) + "}", "profiles: @"),
    "merged": _build_bomb("{x: x}", "{<<: " + _TEN + "}", "roles: [{<<: @}]"),
    "merged into each other": _build_bomb("{x: x}", "{<<: " + _TEN + ", y: z}", "roles: [@]"),
    "long lists of long lists": "l: &l [" + "x, " * 3000 + "]\nm: &m {role: x, privileges: *l}\n"
    "grants: [" + "*m, " * 3000 + "]\n",
    "long string in many roles": f"roles:\n- {{name: r, config: &c {{search_path: '{'a,' * 50_000}a'}}}}\n"
    + "".join(f"- {{name: r{number}, config: *c}}\n" for number in range(1000)),
    "itself": "roles: &a [*a]\n",
    "itself in a dict": "roles: &a [{name: x, members: *a}]\n",
    "itself as a key": "&a {*a : x}\n",
    "each other": "roles: &a [&b [*a, *b]]\n",
    "deep list": "roles: " + "[" * 3000 + "]" * 3000 + "\n",
    "deep list without end": "[" * 200_000,
    "deep dict": "{a: " * 3000 + "x" + "}" * 3000 + "\n",
    "deep block": "".join(" " * depth + "a:\n" for depth in range(2000)),
    "deep dashes": "- " * 5000 + "x\n",
    "many digits": "roles: [{name: x, connection_limit: " + "9" * 1_000_000 + "}]\n",
    "many sexagesimals": "roles: [{name: x, connection_limit: 1" + ":59" * 100_000 + "}]\n",
    "long key": "x" * 1_000_000 + ": x\n",
    "long value": "role_pattern: " + "x" * 5_000_000 + "\n",
    "many anchors": "".join(f"a{number}: &a{number} x\n" for number in range(20_000)),
    "many keys": "profiles: {" + ", ".join(f"p{number}: x" for number in range(20_000)) + "}\n",
    "many tags": "roles: [" + ", ".join(["!x y"] * 20_000) + "]\n",
    "many duplicates": "roles: []\n" * 20_000,
    "many documents": "--- x\n" * 20_000,
}


@pytest.mark.parametrize("text", BOMBS.values(), ids=BOMBS)
def test_bomb(text: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # Oversized inputs may take more memory, but it must stay bounded.
    monkeypatch.setattr("tests.support.fuzz.caller.MEGABYTES", 600)
    assert call_with_file(_write_file(text.encode())(tmp_path)).outcome == "manifest_invalid"


def test_normal_aliases_are_accepted(tmp_path: Path) -> None:
    roles = ", ".join(f"{{name: r{number}}}" for number in range(1000))
    rules = "\n".join(f"- {{role: r{number}, privileges: *rw, object: *inv}}" for number in range(1000))
    text = f"roles: [{roles}]\ngrants:\n- {{role: r0, privileges: &rw [SELECT, INSERT], object: &inv {{type: table, schema: s, name: '*'}}}}\n{rules}\n"
    assert call_with_file(_write_file(text.encode())(tmp_path)).outcome == "connection_failed"


# Enormous values

GRANT = {"role": "app", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": "t"}}

#: A list length that shows linear time and bounded memory. The worst cases are left to the long run.
MANY = 20_000 if LONG else 4_000

#: The number of cases that are large, but valid.
FINE = 4

MUCH: dict[str, dict[str, Any]] = {
    "long host": {"login_host": "x" * 1_000_000},
    "patterns": {"ignore_roles": ["*a" * 40] * 50},
    "many grants": {"grants": [{**GRANT, "role": f"r{number}"} for number in range(MANY)]},
    "many roles": {"roles": [{"name": f"r{number}", "login": True} for number in range(MANY // 2)]},
    "wrong items": {"grants": [1] * 5 * MANY},
    "wrong dicts": {"grants": [{"nonsense": 1}] * MANY},
    "wrong names": {"roles": [{"name": "x" * 64 + str(number)} for number in range(MANY)]},
    "long names": {"roles": [{"name": "x" * 100_000 + str(number), "nonsense": 1} for number in range(50)]},
    "long keys": {"roles": [{"name": "app", "x" * 100_000 + str(number): 1} for number in range(50)]},
    "long option": {"x" * 1_000_000: 1},
    "many options": {f"option_{number}": 1 for number in range(MANY // 2)},
    "many passwords": {"passwords": {f"r{number}": MARKER + str(number) for number in range(MANY // 10)}},
    "many parameters": {"connect_params": {f"p{number}": "x" for number in range(MANY)}},
    "one role often": {"roles": [{"name": "app"}] * MANY},
    "every cycle": {
        "memberships": [{"role": f"r{group}", "members": [{"name": f"r{member}"} for member in range(150)]} for group in range(150)],
    },
    "signature": {"grants": [{**GRANT, "object": {"type": "function", "schema": "s", "name": "f(" * 50_000}}]},
    "instant": {"roles": [{"name": "app", "password_valid_until": "2027-01-31T23:59:59.".ljust(100_000, "9")}]},
    "setting": {"roles": [{"name": "app", "config": {"search_path": '"' * 100_001}}]},
    "elements": {"roles": [{"name": "app", "config": {"search_path": "a, " * 50_000}}]},
    "long setting": {"roles": [{"name": "app", "config": {"a" * 50_000 + ".b" * 1000: "x"}}]},
    "digits": {"roles": [{"name": "app", "connection_limit": 10**4000}]},
    "text for a list": {"roles": "[" * 100_000},
    "text for passwords": {"passwords": "{" + '"a":' * 100_000},
}  # fmt: skip


@pytest.mark.parametrize(("number", "arguments"), list(enumerate(MUCH.values())), ids=MUCH)
def test_enormous_values(number: int, arguments: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    # This includes Ansible's own validation.
    monkeypatch.setattr("tests.support.fuzz.caller.MEGABYTES", 600)
    answer = call_with_options(**arguments)
    assert answer.outcome == ("connection_failed" if number < FINE else "manifest_invalid"), answer.output[:2000]
    assert MARKER not in answer.output
    assert len(answer.output) < LARGEST
    check_paths(arguments, answer)


#: Strings that a careless parser scans again from every position. A quadratic one needs minutes for each.
REPETITIVE = {
    "one word": "x" * 200_000,
    "spaces": " " * 200_000 + '"',
    "key prefixes": "finger" * 100_000,
    "URI prefixes": "://a:" * 100_000,
    "parentheses": "f" + "()" * 20_000,
}

#: The places in the arguments where a string is parsed or searched for secrets.
PARSED: dict[str, Callable[[str], dict[str, Any]]] = {
    "passwords": lambda text: {"passwords": text},
    "roles": lambda text: {"roles": text},
    "connect_params": lambda text: {"connect_params": text},
    "login_db": lambda text: {"login_db": text},
    "option name": lambda text: {text: MARKER},
    "setting": lambda text: {"roles": [{"name": "app", "config": {"search_path": text}}]},
    "signature": lambda text: {"grants": [{**GRANT, "object": {"type": "function", "schema": "s", "name": text}}]},
}


@pytest.mark.parametrize("text", REPETITIVE.values(), ids=REPETITIVE)
@pytest.mark.parametrize("build_arguments", PARSED.values(), ids=PARSED)
def test_repetitive_strings(build_arguments: Callable[[str], dict[str, Any]], text: str) -> None:
    answer = call_with_options(**build_arguments(text))
    assert answer.outcome in ("manifest_invalid", "connection_failed"), answer.output[:2000]


def test_omitted_problems_are_counted() -> None:
    result = call_with_options(grants=[{"role": "app"}] * 3000).result
    assert result["truncated"] is True
    shown = len(result["findings"]) - 1
    assert result["findings"][-1]["message"] == f"{6000 - shown} of 6000 problems omitted"
    assert len(json.dumps(result["findings"])) < 260_000
    assert result["msg"].startswith("6000 problems:\n") and len(result["msg"].splitlines()) <= 15


@pytest.mark.parametrize("depth", [50, 200, 400])
@pytest.mark.parametrize(
    "option", ["roles", "grants", "ignore_roles", "passwords", "connect_params", "nonsense", "login_db", "trial_apply"]
)
def test_deep_nesting(option: str, depth: int) -> None:
    value: Any = MARKER
    for step in range(depth):
        value = {"name": value} if step % 2 else [value]
    for nested in (value, [value], {"a": value}):
        answer = call_with_options(**{option: nested})
        require(answer.outcome == "manifest_invalid", "deep", answer.output[:1000])
