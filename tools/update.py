#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Update the locks in `tools/locks/` to the newest releases, and print the changes."""

from __future__ import annotations

import email
import re
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

import environments
import pythons
from layout import ROOT

#: The oldest ansible-core that meta/runtime.yml allows.
OLDEST_CORE = int(re.findall(r">=2\.(\d+)", (ROOT / "meta" / "runtime.yml").read_text(encoding="utf-8"))[0])

#: The releases of the package `ansible` with the collections for the tests: for most versions of ansible-core, and for
#: the oldest. 13 is the last one with awx.awx.
COLLECTIONS = ("ansible==13.*", "ansible==9.*")


def run(*command: str | Path) -> str:
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True).stdout


def compile_requirements(uv: Path, *words: str | Path) -> list[str]:
    """Return the releases that satisfy the requirements today, one per line."""
    text = run(uv, "pip", "compile", "--quiet", "--no-header", "--no-annotate", "--no-config", *words)
    return text.splitlines()


def list_packages(uv: Path) -> list[str]:
    group = f"{ROOT / 'pyproject.toml'}:dev"
    return compile_requirements(uv, "--universal", "--python-version", "3.10", "--group", group)


def download_wheel(python: Path, requirement: str, folder: Path) -> Path:
    """Download a wheel for any Python."""
    words = ("--quiet", "--no-deps", "--only-binary", ":all:", "--python-version", "3.99", "--dest", folder)
    run(python, "-m", "pip", "--disable-pip-version-check", "download", *words, requirement)
    (wheel,) = folder.glob("*.whl")
    return wheel


def list_ansible_cores(uv: Path, packages: list[str]) -> list[str]:
    """Return each supported release with its Pythons, and with the packages that it needs in older releases."""
    newest = max(int(minor) for minor in re.findall(r"^ansible-core==2\.(\d+)", "\n".join(packages), re.M))
    # Packages for old Pythons do not matter for new ones.
    known = {line.partition(" ;")[0] for line in packages if "version < " not in line}
    lines = []
    for minor in range(OLDEST_CORE, newest + 1):
        with tempfile.TemporaryDirectory() as scratch:
            wheel = download_wheel(uv.with_name("python"), f"ansible-core==2.{minor}.*", Path(scratch))
            with zipfile.ZipFile(wheel) as archive:
                (name,) = (name for name in archive.namelist() if name.endswith(".dist-info/METADATA"))
                metadata = email.message_from_bytes(archive.read(name))
        classifiers = "\n".join(metadata.get_all("Classifier", []))
        supported = sorted(int(number) for number in re.findall(r":: Python :: 3\.(\d+)$", classifiers, re.M))
        release = metadata["Version"]
        with tempfile.NamedTemporaryFile("w", suffix=".in") as requirements:
            requirements.write(f"ansible-core=={release}\n")
            requirements.flush()
            releases = compile_requirements(uv, "--python-version", f"3.{supported[-1]}", requirements.name)
        others = [line for line in releases if line not in known and not line.startswith("ansible-core==")]
        lines.append(" ".join([release, f"3.{supported[0]}", f"3.{supported[-1]}", *others]))
    return lines


def list_collections(uv: Path) -> list[str]:
    lines = []
    for requirement in COLLECTIONS:
        with tempfile.NamedTemporaryFile("w", suffix=".in") as requirements:
            requirements.write(requirement + "\n")
            requirements.flush()
            lines += compile_requirements(uv, "--no-deps", "--python-version", "3.12", requirements.name)
    return lines


def list_postgresql(uv: Path, python: Path, packages: list[str]) -> list[str]:
    """Return the newest release of each major version."""
    (rattler,) = (line for line in packages if line.startswith("py-rattler=="))
    program = ROOT / "tests" / "support" / "servers.py"
    return run(uv, "run", "--no-project", "--python", python, "--with", rattler, program, "newest").splitlines()


def main() -> int:
    python = pythons.find_newest(low=(3, 10))
    if python is None:
        raise SystemExit("no Python 3.10 or later with venv was found")
    uv = environments.install_uv(python, sys.stderr)
    packages = list_packages(uv)
    locks = {
        "python.txt": ("The Python packages of the groups in pyproject.toml.", packages),
        "ansible-core.txt": (
            "ansible-core releases, each with its oldest and newest Python and what python.txt has too new for it.",
            list_ansible_cores(uv, packages),
        ),
        "collections.txt": (
            "The package ansible, for the other collections in it. The last release fits the oldest ansible-core.",
            list_collections(uv),
        ),
        "postgresql.txt": (
            "PostgreSQL servers: releases on conda-forge. Those with beta in their name are on npm.",
            list_postgresql(uv, python, packages),
        ),
    }
    changes = 0
    for name, (title, lines) in locks.items():
        path = environments.LOCKS / name
        before = path.read_text(encoding="utf-8").splitlines()[2:] if path.is_file() else []
        path.write_text("\n".join((f"# {title}", "# Written by `make update-tools`.", *lines, "")), encoding="utf-8")
        for line in sorted({*before} ^ {*lines}, key=lambda line: (re.split("[= ]", line)[0], line in lines)):
            print(f"{name}: {'+' if line in lines else '-'} {line}")
            changes += 1
    print("Run make test, then commit tools/locks." if changes else "Everything is the newest release.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
