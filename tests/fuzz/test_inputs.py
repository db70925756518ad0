# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Call the module with bad input as Ansible does, in one process and without a server."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.fuzz.caller import call_module, check_answer, check_paths, require
from tests.support.fuzz.generators import Call, calls, examples, files, foreign_files


@examples()
@given(calls())
def test_bad_options(call: Call) -> None:
    answer = call_module(call)
    check_answer(call, answer, "options")
    check_paths(call.arguments, answer)
    if answer.seconds < 0.2:
        repeated = call_module(call)
        require(repeated.result == answer.result, "the same again gives another answer", (answer, repeated))


@st.composite
def _files(draw: Any) -> tuple[list[bytes], Call]:
    secret = draw(st.integers(0, 3)) == 0
    given_files = draw(st.lists(files(secret), min_size=1, max_size=draw(st.sampled_from((1, 1, 2)))))
    arguments: dict[str, Any] = {"login_db": "app", "fingerprint_key": "k-0123456789abcdef0123"}
    call = Call(arguments, secret="file" if secret else None)
    return [file.content for file in given_files], call


@pytest.fixture(scope="module", name="directory")
def _directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("manifests")


def _run_files(contents: list[bytes], call: Call, directory: Path, kind: str, has_includes: bool = False) -> None:
    """With ``has_includes``, files can reference other files, so problems may be reported in those."""
    paths = [directory / f"m{number}.yml" for number in range(len(contents))]
    for path, content in zip(paths, contents):
        path.write_bytes(content)
    answer = call_module(call)
    check_answer(call, answer, kind)
    for problem in answer.result["findings"]:
        place, file = str(problem["path"]), problem["file"]
        require(has_includes or file in (None, *map(str, paths)), "a problem's file", problem)
        label = place.partition(": ")[0]
        # The result shortens very long names.
        require(file is None or len(file) > 400 or label in (Path(file).name, file), "a path without its file", problem)
    if answer.seconds < 0.2:
        again = call_module(call)
        require(again.result == answer.result, "the same again gives another answer", (answer, again))


@examples()
@given(inputs=_files())
def test_bad_files(inputs: tuple[list[bytes], Call], directory: Path) -> None:
    contents, call = inputs
    call.arguments["manifest"] = [str(directory / f"m{number}.yml") for number in range(len(contents))]
    _run_files(contents, call, directory, "files")


@st.composite
def _others(draw: Any) -> tuple[list[bytes], Call]:
    secret = draw(st.integers(0, 3)) == 0
    given_files = draw(foreign_files(secret))
    arguments: dict[str, Any] = {"login_db": "app", "fingerprint_key": "k-0123456789abcdef0123"}
    arguments["manifest_format"] = draw(st.sampled_from(["pgroles", "native"]))
    call = Call(arguments, secret="file" if secret else None)
    return [file.content for file in given_files], call


@examples()
@given(inputs=_others(), alone=st.booleans())
def test_bad_files_of_other_tools(inputs: tuple[list[bytes], Call], alone: bool, directory: Path) -> None:
    contents, call = inputs
    named = contents[:1] if alone else contents
    call.arguments["manifest"] = [str(directory / f"m{number}.yml") for number in range(len(named))]
    _run_files(contents, call, directory, "other tools", has_includes=True)
