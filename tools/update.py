#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Update the lock files in `tools/locks/` to the newest releases, and print the changes."""

from __future__ import annotations

import email
import os
import re
import subprocess
import tempfile
import zipfile
from email.message import Message
from pathlib import Path

import toolchain
from layout import ROOT, VENVS
from lockfiles import LOCKS, parse_package_name, read_lock
from run_nox import install_nox

_UV = VENVS / "nox" / "bin" / "uv"
_PYTHON = VENVS / "nox" / "bin" / "python"

#: The release of the `ansible` package that provides collections for the tests. 13 is the last one with awx.awx.
_ANSIBLE_PACKAGE = "ansible==13.*"

#: No release of ansible-core is tested with a Python before 3.12, the newest that ansible-core 2.16 runs on.
_OLDEST_PYTHON_MINOR = 12


def run(*command: str | Path, stdin: str = "") -> list[str]:
    """Run a command with the user's package index, and return the lines of its output."""
    variables = {**os.environ, **toolchain.build_uv_variables()}
    process = subprocess.run(
        command, check=True, cwd=ROOT, env=variables, input=stdin, stdout=subprocess.PIPE, text=True
    )
    return process.stdout.splitlines()


def resolve(*arguments: str, python: str = toolchain.PYTHON_VERSION, stdin: str = "") -> list[str]:
    """Return the pins that `uv pip compile` chooses for a version of Python."""
    options = ("--quiet", "--no-header", "--no-annotate", "--python-version", python)
    return run(_UV, "pip", "compile", *options, *arguments, stdin=stdin)


def resolve_group(group: str) -> list[str]:
    """Return the pins for a dependency group in pyproject.toml, for every platform."""
    return resolve("--universal", "--group", group)


def fetch_metadata(requirement: str) -> Message:
    """Return the metadata of the newest wheel that satisfies a requirement."""
    options = ("--quiet", "--no-deps", "--only-binary", ":all:")
    with tempfile.TemporaryDirectory() as scratch:
        run(_PYTHON, "-m", "pip", "--disable-pip-version-check", "download", *options, "--dest", scratch, requirement)
        (wheel,) = Path(scratch).glob("*.whl")
        with zipfile.ZipFile(wheel) as archive:
            (name,) = [name for name in archive.namelist() if name.endswith(".dist-info/METADATA")]
            return email.message_from_bytes(archive.read(name))


def resolve_core_release(minor: int, shared_pins: set[str]) -> str:
    """Return the line of ansible-core.txt for ansible-core 2.`minor`."""
    metadata = fetch_metadata(f"ansible-core==2.{minor}.*")
    version = metadata["Version"]
    classifiers = "\n".join(metadata.get_all("Classifier", []))
    python_minors = sorted(map(int, re.findall(r":: Python :: 3\.(\d+)$", classifiers, re.MULTILINE)))
    oldest_python = f"3.{max(python_minors[0], _OLDEST_PYTHON_MINOR)}"

    fields = [version, oldest_python, f"3.{python_minors[-1]}"]
    # The pins in python.txt can be too new for this release, or for its Python.
    for pin in resolve("--group", "tests", "-", python=oldest_python, stdin=f"ansible-core=={version}"):
        if pin not in shared_pins and parse_package_name(pin) != "ansible-core":
            fields.append(pin)
    return " ".join(fields)


def resolve_core_releases(dev_pins: list[str]) -> list[str]:
    """Return a line for each series of ansible-core, from the oldest that meta/runtime.yml allows."""
    runtime = (ROOT / "meta" / "runtime.yml").read_text(encoding="utf-8")
    oldest_minor = int(re.findall(r">=2\.(\d+)", runtime)[0])
    newest_minor = max(map(int, re.findall(r"^ansible-core==2\.(\d+)", "\n".join(dev_pins), re.MULTILINE)))
    # Where only the other tools hold a package back, the pin in python.txt works with every release too.
    shared_pins = {pin.partition(" ;")[0] for pin in dev_pins + resolve_group("tests")}
    return [resolve_core_release(minor, shared_pins) for minor in range(oldest_minor, newest_minor + 1)]


def resolve_postgresql_releases(dev_pins: list[str]) -> list[str]:
    """Return the newest release of each major version of PostgreSQL."""
    (rattler,) = [pin for pin in dev_pins if parse_package_name(pin) == "py-rattler"]
    return run(_UV, "run", "--no-project", "--python", _PYTHON, "--with", rattler, "tests/support/servers.py", "newest")


def write_lock(name: str, title: str, lines: list[str]) -> None:
    """Replace a lock file, and print the lines that change."""
    old_lines = read_lock(name)
    header = [f"# {title}", "# Written by `make update-tools`."]
    (LOCKS / name).write_text("\n".join(header + lines) + "\n", encoding="utf-8")

    changes = [f"- {line}" for line in old_lines if line not in lines]
    changes += [f"+ {line}" for line in lines if line not in old_lines]
    for change in sorted(changes, key=lambda change: parse_package_name(change[2:])):
        print(f"{name}: {change}")


def main() -> None:
    install_nox()
    # Resolve everything first, so that a failure leaves the locks consistent.
    dev_pins = resolve_group("dev")
    nox_pins = resolve_group("nox")
    core_releases = resolve_core_releases(dev_pins)
    ansible_pins = resolve("--no-deps", "-", stdin=_ANSIBLE_PACKAGE)
    newest_ansible = f"ansible=={fetch_metadata('ansible')['Version']}"
    postgresql_releases = resolve_postgresql_releases(dev_pins)

    write_lock("python.txt", "The Python packages for the dependency groups in pyproject.toml.", dev_pins)
    write_lock("nox.txt", "nox and uv, which install the other environments and run the checks.", nox_pins)
    title = "Release, oldest and newest Python to test it with, and pins that override python.txt."
    write_lock("ansible-core.txt", title, core_releases)
    write_lock("collections.txt", "The ansible package, which provides other collections for the tests.", ansible_pins)
    title = "The newest ansible package, which provides community.postgresql for the benchmark."
    write_lock("benchmark.txt", title, [newest_ansible])
    write_lock(
        "postgresql.txt",
        'PostgreSQL releases, from conda-forge or npm. "beta" is only the suffix of the npm package.',
        postgresql_releases,
    )
    print("The locks are up to date. If they changed, run make test and commit tools/locks.")


if __name__ == "__main__":
    main()
