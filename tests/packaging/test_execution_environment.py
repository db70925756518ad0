# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that ansible-builder finds the requirements of an execution environment, and creates the files for an image."""

from __future__ import annotations

import ast
import re
import shutil
from pathlib import Path

import yaml
from packaging.requirements import Requirement
from packaging.version import Version

from tests.support.archive import RunResult
from tests.support.paths import CHECKOUT


def read_requirements() -> list[Requirement]:
    lines = (CHECKOUT / "requirements.txt").read_text(encoding="utf-8").splitlines()
    return [Requirement(line) for line in lines if line and not line.startswith("#")]


def test_requirements_match_the_modules() -> None:
    needed = {requirement.name: requirement for requirement in read_requirements()}
    assert set(needed) == {"psycopg", "PyYAML"}
    assert needed["psycopg"].extras == {"binary"}
    text = (CHECKOUT / "plugins" / "module_utils" / "_engine" / "common" / "driver.py").read_text(encoding="utf-8")
    match = re.search(r"^OLDEST_PSYCOPG = (\(.*\))$", text, re.M)
    assert match
    oldest = Version(".".join(map(str, ast.literal_eval(match.group(1)))))
    assert oldest in needed["psycopg"].specifier
    assert not needed["psycopg"].specifier.contains(f"{oldest.major}.{oldest.minor}.{oldest.micro - 1}")
    # A pin could conflict with other collections in an image.
    assert needed["psycopg"].specifier.contains("3.99") and needed["PyYAML"].specifier.contains("6.0.4")


def test_ansible_builder_finds_the_requirements(run: RunResult, installed: Path) -> None:
    report = yaml.safe_load(run("ansible-builder", "introspect", installed))
    (requirement,) = report["python"]
    package, _hash, origin = requirement.partition("#")
    # ansible-builder omits PyYAML, because ansible-core already brings it into every image.
    assert Requirement(package.strip()) == next(wanted for wanted in read_requirements() if wanted.name == "psycopg")
    assert origin.strip() == "from collection pg_access.reconcile"
    # psycopg[binary] contains libpq.
    assert report["system"] == []


def test_ansible_builder_accepts_the_definition(run: RunResult, archive: Path, tmp_path: Path) -> None:
    shutil.copy(CHECKOUT / "execution-environment.yml", tmp_path)
    shutil.copy(archive, tmp_path)
    run("ansible-builder", "create", "--output-filename", "Containerfile", cwd=tmp_path)
    pip, system = list_installs(run, tmp_path / "context")
    assert "psycopg[binary]" in pip and not system


def list_installs(run: RunResult, context: Path) -> tuple[str, str]:
    """Return the Python and system packages that an image build would install."""
    steps = (context / "Containerfile").read_text(encoding="utf-8")
    # The scripts run in a directory that contains these files.
    assert "COPY _build /build\nWORKDIR /build\n" in steps
    build = context / "_build"
    (install,) = re.findall(r"^RUN .*ansible-galaxy (collection install) .*-r requirements.yml", steps, re.M)
    (introspect,) = re.findall(r"^RUN \$PYCMD /output/scripts/introspect.py (introspect .*)$", steps, re.M)
    share = context / "share"
    run(
        "ansible-galaxy",
        *install.split(),
        "--offline",
        "-r",
        "requirements.yml",
        "--collections-path",
        share,
        cwd=build,
    )
    written = (
        introspect.replace("/tmp/src", str(context)).replace("/output", str(build)).replace("/build/", f"{build}/")
    )
    run("python", build / "scripts" / "introspect.py", *written.split(), share, cwd=build)
    files = [context / name for name in ("requirements.txt", "bindep.txt")]
    pip, system = (path.read_text(encoding="utf-8").strip() if path.exists() else "" for path in files)
    return pip, re.sub(r"(?m)\s*[\[#].*$", "", system)
