# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that the commands in the documentation exist and work."""

from __future__ import annotations

import itertools
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import run_nox
import tree
import website
import yaml
from layout import VENVS
from lockfiles import read_core_releases

CHECKOUT = Path(__file__).resolve().parents[2]


def _read_texts() -> dict[str, str]:
    names = [*website.list_pages(CHECKOUT), "README.md"]
    return {name: (CHECKOUT / name).read_text(encoding="utf-8") for name in names}


def test_make_targets_exist() -> None:
    makefile = (CHECKOUT / "Makefile").read_text(encoding="utf-8")
    targets = set(" ".join(re.findall(r"^([a-z][a-z -]*):", makefile, re.M)).split())
    mentioned = {
        (name, target)
        for name, text in _read_texts().items()
        for words in re.findall(r"(?:`|^\$ )make ((?:[a-z][a-z-]*[ `\n])+)", text, re.M)
        for target in words.strip("`\n ").split()
    }
    assert mentioned
    assert {(name, target) for name, target in mentioned if target not in targets} == set()


def test_tools_exist() -> None:
    paths = {
        path for text in _read_texts().values() for path in re.findall(r"(?:tools|tests)/[\w/]+\.(?:py|yml)\b", text)
    }
    assert paths
    assert {path for path in paths if not (CHECKOUT / path).is_file()} == set()


def test_workflows_run_every_session_of_make_test_all() -> None:
    # make test runs these two.
    parts = {"lint", "units"}
    for path in (CHECKOUT / ".github/workflows").glob("*.yml"):
        for job in yaml.safe_load(path.read_text(encoding="utf-8"))["jobs"].values():
            matrix = job.get("strategy", {}).get("matrix", {})
            for values in itertools.product(*matrix.values()):
                commands = "\n".join(
                    [job.get("with", {}).get("make", ""), *(s.get("run", "") for s in job.get("steps", []))]
                )
                for name, value in zip(matrix, values):
                    commands = commands.replace("${{ matrix." + name + " }}", str(value))
                parts.update(" ".join(re.findall(r"PART='?([\w. -]+)", commands)).split())

    variables = {**os.environ, "TIER": "all"}
    listing = subprocess.check_output([*run_nox.install_nox(), "--list", "--json"], env=variables)
    sessions = {session["session"] for session in json.loads(listing) if session["tags"]}
    # A release of ansible-core has this session only if the machine has a Python for it.
    sessions.update(f"sanity-{core.series}" for core in read_core_releases())
    assert parts == sessions


def test_workflows_pin_their_actions() -> None:
    """The release workflow calls the others, and whoever controls an action can move its tags."""
    paths = [*CHECKOUT.glob(".github/workflows/*.yml"), *CHECKOUT.glob("examples/*/.github/workflows/*.yml")]
    text = "".join(path.read_text(encoding="utf-8") for path in paths)
    actions = re.findall(r"uses: (\w\S+)", text)
    assert actions
    assert [action for action in actions if not re.search(r"@[0-9a-f]{40}$", action)] == []


def _read_version() -> str:
    match = re.search(r"^version: (\S+)$", (CHECKOUT / "galaxy.yml").read_text(encoding="utf-8"), re.M)
    assert match
    return match[1]


def test_release_guide_lists_all_files_with_the_version() -> None:
    """`version_added`, the tags of pinned actions, benchmark results and past releases are excluded."""
    version = re.escape(_read_version())
    files = subprocess.run(["git", "ls-files", "-z"], cwd=CHECKOUT, check=True, capture_output=True, text=True).stdout
    holding = set()
    for name in filter(None, files.split("\0")):
        if name.startswith(("CHANGELOG", "changelogs/", "docs/contributing/benchmarks.", "tests/", "LICENSES/")):
            continue
        text = (CHECKOUT / name).read_bytes().decode("utf-8", "replace")
        text = re.sub(r"^\s*(?:- )?\"?version_added\"?: .*$", "", text, flags=re.M)
        if re.search(rf"(?<![\d.=])(?<!# v){version}(?![\d.]*\d)", text):
            holding.add(name)
    page = (CHECKOUT / "docs/contributing/release.md").read_text(encoding="utf-8")
    named = set(re.findall(r"^ +\| `([\w/.-]+)` \|", page, re.M))
    assert named == holding


def test_release_commands(tmp_path: Path) -> None:
    """Run the guide's commands in a copy, with the next version and the existing changelog fragments."""
    page = (CHECKOUT / "docs/contributing/release.md").read_text(encoding="utf-8")
    (block,) = [text for text in re.findall(r"^ *```console\n(.*?)^ *```", page, re.M | re.S) if "antsibull" in text]
    commands = re.sub(r"^ *(?:\$ )?", "", block, flags=re.M)
    # Reuse the checkout's virtual environment, because creating one takes a minute.
    assert "make dev\n" in commands
    commands = commands.replace("make dev\n", "").replace("$PWD/.build/venvs", str(VENVS))
    copy = tmp_path / "clone"
    for name in tree.list_files():
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(CHECKOUT / name, copy / name, follow_symlinks=False)
    subprocess.run(["git", "init", "--quiet"], cwd=copy, check=True)
    (copy / "galaxy.yml").write_text(
        re.sub(r"^version: .*$", "version: 999.0.0", (copy / "galaxy.yml").read_text(encoding="utf-8"), flags=re.M),
        encoding="utf-8",
    )
    fragment = {"minor_changes": ["role reconcile - a sample change for this test."]}
    (copy / "changelogs/fragments/of-this-test.yml").write_text(json.dumps(fragment), encoding="utf-8")
    command = ["bash", "-euo", "pipefail", "-c", commands]
    process = subprocess.run(command, cwd=copy, check=False, capture_output=True, text=True)
    assert process.returncode == 0, process.stdout + process.stderr
    notes = (copy / "CHANGELOG.md").read_text(encoding="utf-8")
    assert "v999\\.0\\.0" in notes and "a sample change for this test" in notes
    assert "999.0.0" in (copy / "changelogs/changelog.yaml").read_text(encoding="utf-8")
    assert not list((copy / "changelogs/fragments").glob("*.yml"))
