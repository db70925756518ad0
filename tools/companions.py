# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Fetch what the tests need besides Ansible and PostgreSQL: other collections, and programs such as Chromium.

Everything is unpacked under `.build/companions/`, once. Each `fetch_*` function writes its commands' output to `log`.
"""

from __future__ import annotations

import ctypes.util
import os
import re
import shutil
import subprocess
import tempfile
import zipfile
from collections.abc import Callable
from pathlib import Path
from typing import TextIO

from layout import BUILD, hold_lock
from lockfiles import read_lock

#: A function that returns the path of a program, or raises `Unavailable`.
Fetcher = Callable[[TextIO], Path]

_DIRECTORY = BUILD / "companions"

_COLLECTIONS = ("amazon/aws", "ansible/posix", "awx/awx", "community/general", "community/postgresql")

#: The parts of a collection that its plugins need.
_COLLECTION_PARTS = ("plugins/", "meta/", "MANIFEST.json")

_PIP_OPTIONS = ("--disable-pip-version-check", "--quiet", "--no-deps", "--only-binary", ":all:")

#: The release of pgroles whose files the collection reads.
_PGROLES_VERSION = "0.19.0"

#: The last release of ldap2pg that is written in Python. Version 6 is not in any package registry.
_LDAP2PG_VERSION = "5.9"

_ACTIONLINT_VERSION = "1.7.12"

_MICROMAMBA_OPTIONS = ("--yes", "--quiet", "--override-channels", "--channel", "conda-forge")


class Unavailable(Exception):
    """A program is not installed and cannot be fetched."""


def _run(log: TextIO, *command: str | Path) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def _require_programs(*programs: str) -> None:
    for program in programs:
        if not shutil.which(program):
            raise Unavailable(f"{program} is not installed")


def read_version(program: Path) -> str:
    """Return the version that a program prints after its name."""
    return subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout.split()[1]


def fetch_collections(python: Path, log: TextIO) -> Path:
    """Return an `ansible_collections` directory with the collections that the tests use.

    They come from the locked release of the `ansible` package, so Ansible Galaxy is not needed.

    Args:
        python: An interpreter with pip.
        log: Receives pip's output.
    """
    return _fetch_from_ansible(read_lock("collections.txt")[0], _COLLECTIONS, python, log)


def fetch_community_postgresql(python: Path, log: TextIO) -> Path:
    """Like `fetch_collections`, but return only community.postgresql, from the newest release of `ansible`."""
    return _fetch_from_ansible(read_lock("benchmark.txt")[0], ("community/postgresql",), python, log)


def _fetch_from_ansible(requirement: str, collections: tuple[str, ...], python: Path, log: TextIO) -> Path:
    directory = _DIRECTORY / requirement.replace("==", "-") / "ansible_collections"
    with hold_lock("companions"):
        missing = [collection for collection in collections if not (directory / collection).is_dir()]
        if missing:
            _DIRECTORY.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=_DIRECTORY) as scratch:
                _run(log, python, "-m", "pip", "download", *_PIP_OPTIONS, "--dest", scratch, requirement)
                _unpack_collections(next(Path(scratch).glob("*.whl")), missing, Path(scratch))
                for collection in missing:
                    (directory / collection).parent.mkdir(parents=True, exist_ok=True)
                    Path(scratch, "ansible_collections", collection).rename(directory / collection)
    return directory


def _unpack_collections(wheel: Path, collections: list[str], destination: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        for collection in collections:
            prefixes = tuple(f"ansible_collections/{collection}/{part}" for part in _COLLECTION_PARTS)
            members = [name for name in archive.namelist() if name.startswith(prefixes)]
            archive.extractall(destination, members)
            if not (destination / "ansible_collections" / collection / "MANIFEST.json").is_file():
                raise OSError(f'"{wheel.name}" does not contain the collection "{collection}"')


def link_collections(destination: Path, source: Path) -> None:
    """Link the collections that `fetch_collections` put in `source` into another `ansible_collections` directory."""
    for collection in _COLLECTIONS:
        link = destination / collection
        link.parent.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(source / collection)


def fetch_pass(log: TextIO) -> Path:
    """Return the directory that contains the password manager `pass`."""
    _require_programs("bash", "gpg", "gpgconf")
    if installed := shutil.which("pass"):
        return Path(installed).parent
    return _fetch_from_debian("usr/bin/pass", ("pass",), log).parent


def fetch_pgbouncer(log: TextIO) -> Path:
    """Return the path of PgBouncer. A fetched copy has its libraries in the neighboring `usr/lib`."""
    search_path = os.pathsep.join((os.environ.get("PATH", ""), "/usr/sbin"))
    if installed := shutil.which("pgbouncer", path=search_path):
        return Path(installed)
    return _fetch_from_debian("usr/sbin/pgbouncer", ("pgbouncer",), log)


def fetch_pgroles(log: TextIO) -> Path:
    """Return the path of pgroles. Unless the right release is installed, compiling its crate takes several minutes."""
    if (installed := shutil.which("pgroles")) and read_version(Path(installed)) == _PGROLES_VERSION:
        return Path(installed)
    _require_programs("cargo")
    directory = _DIRECTORY / f"pgroles-{_PGROLES_VERSION}"
    program = directory / "bin" / "pgroles"
    with hold_lock("companion-pgroles"):
        if not program.is_file():
            crate = f"pgroles-cli@{_PGROLES_VERSION}"
            try:
                _run(log, "cargo", "install", "--quiet", "--locked", "--root", directory, crate)
            except subprocess.CalledProcessError as error:
                raise Unavailable(
                    f"pgroles {_PGROLES_VERSION} is not on PATH, and cargo could not install it"
                ) from error
    return program


def fetch_ldap2pg(log: TextIO) -> Path:
    """Return the path of ldap2pg. Its dependencies come from conda-forge, because python-ldap has no wheels."""
    _require_programs("micromamba")
    directory = _DIRECTORY / f"ldap2pg-{_LDAP2PG_VERSION}"
    program = directory / "bin" / "ldap2pg"
    with hold_lock("companion-ldap2pg"):
        if not program.is_file():
            packages = ("python=3.11", "pip", "psycopg2", "python-ldap", "pyyaml", "setuptools<81")
            _run(log, "micromamba", "create", *_MICROMAMBA_OPTIONS, "--prefix", directory, *packages)
            python = directory / "bin" / "python"
            _run(log, python, "-m", "pip", "install", "--quiet", "--no-deps", f"ldap2pg=={_LDAP2PG_VERSION}")
    return program


def fetch_actionlint(log: TextIO) -> Path:
    """Return the path of actionlint, from conda-forge."""
    directory = _DIRECTORY / f"actionlint-{_ACTIONLINT_VERSION}"
    program = directory / "bin" / "actionlint"
    with hold_lock("companion-actionlint"):
        if not program.is_file():
            _require_programs("micromamba")
            package = f"actionlint=={_ACTIONLINT_VERSION}"
            _run(log, "micromamba", "create", *_MICROMAMBA_OPTIONS, "--prefix", directory, package)
    return program


def fetch_psycopg(version: str, python: Path, log: TextIO) -> Path:
    """Return a directory for PYTHONPATH with a release of psycopg in pure Python, which uses the system's libpq.

    Args:
        version: The release.
        python: An interpreter with pip.
        log: Receives pip's output.
    """
    if not ctypes.util.find_library("pq"):
        raise Unavailable("libpq is not installed")
    directory = _DIRECTORY / f"psycopg-{version}"
    with hold_lock("companion-psycopg"):
        if not directory.is_dir():
            _DIRECTORY.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=_DIRECTORY) as scratch:
                unpacked = Path(scratch) / "unpacked"
                _run(log, python, "-m", "pip", "install", *_PIP_OPTIONS, "--target", unpacked, f"psycopg=={version}")
                unpacked.rename(directory)
    return directory


def fetch_sshd(log: TextIO) -> Path:
    """Return the path of the SSH server. Its libraries, sudo and Debian's psycopg are unpacked with it."""
    _require_programs("ssh", "ssh-keygen")
    packages = ("openssh-server", "openssh-sftp-server", "sudo", "python3-psycopg", "python3-typing-extensions")
    return _fetch_from_debian("usr/sbin/sshd", packages, log)


def fetch_slapd(log: TextIO) -> Path:
    """Return the path of the LDAP server. Its libraries and Debian's python-ldap are unpacked with it."""
    return _fetch_from_debian("usr/sbin/slapd", ("slapd", "python3-ldap"), log)


def fetch_chromium(log: TextIO) -> Path:
    """Return the path of the installed Chromium or Chrome. If there is none, unpack a headless Chromium and a font."""
    for name in ("chromium-headless-shell", "google-chrome", "chromium", "chromium-browser"):
        # A snap cannot read the tests' temporary files. On Ubuntu, chromium-browser is a script that starts one.
        if (installed := shutil.which(name)) and not Path("/snap", name.removesuffix("-browser")).exists():
            return Path(installed)
    packages = ("chromium-headless-shell", "chromium-common", "fonts-dejavu-core")
    return _fetch_from_debian("usr/lib/chromium/chromium-headless-shell", packages, log)


def fetch_ledgersmb(log: TextIO) -> Path:
    """Return the directory with LedgerSMB's SQL. The application's Perl dependencies are not needed."""
    directory = _DIRECTORY / "ledgersmb"
    scripts = directory / "usr/share/ledgersmb/sql"
    with hold_lock("companion-ledgersmb"):
        if not scripts.is_dir():
            _require_programs("apt-get", "dpkg")
            try:
                # Resolving the package fetches the package lists if they are missing.
                _list_missing_packages(("ledgersmb",), log)
                _download_and_unpack(["ledgersmb"], directory, log)
            except (OSError, subprocess.CalledProcessError) as error:
                raise Unavailable(f"could not fetch ledgersmb: {error}") from error
    return scripts


def fetch_debian_postgresql(log: TextIO, parent: Path) -> Path:
    """Unpack Debian's PostgreSQL 15 with pg_partman, pg_cron and PostGIS, and return the root of the unpacked files.

    Args:
        log: Receives the output of apt-get.
        parent: A directory that the server's user can read.
    """
    extensions = ("partman", "cron", "postgis-3", "postgis-3-scripts")
    packages = ("postgresql-15", "postgresql-client-15", *(f"postgresql-15-{name}" for name in extensions))
    _fetch_from_debian("usr/lib/postgresql/15/bin/postgres", packages, log, parent)
    return parent / packages[0]


def _fetch_from_debian(program: str, packages: tuple[str, ...], log: TextIO, parent: Path = _DIRECTORY) -> Path:
    """Unpack Debian packages, which needs no root privileges, and return the path of a program in them.

    Dependencies are unpacked only if they are not installed, which suffices for shared libraries. `packages` must
    therefore name every package whose files the program expects next to its own. Their versions are not locked,
    because Debian's archives keep only the newest ones.
    """
    name = packages[0]
    directory = parent / name
    with hold_lock(f"companion-{name}"):
        if not (directory / program).is_file():
            if not shutil.which("apt-get") or not shutil.which("dpkg"):
                raise Unavailable(f"{name} is not installed and cannot be fetched without apt-get")
            try:
                _unpack_debian_packages(packages, directory, log)
            except (OSError, subprocess.CalledProcessError) as error:
                raise Unavailable(f"could not fetch {name}: {error}") from error
    return directory / program


def _list_missing_packages(packages: tuple[str, ...], log: TextIO) -> list[str]:
    """Return the packages that apt-get would install for these, including dependencies."""
    command = ("apt-get", "--simulate", "--no-install-recommends", "install", *packages)

    def simulate() -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)

    simulation = simulate()
    if simulation.returncode != 0 and os.geteuid() == 0:
        # A fresh container has no package lists.
        _run(log, "apt-get", "--quiet", "update")
        simulation = simulate()
    log.write(simulation.stdout + simulation.stderr)
    simulation.check_returncode()
    return re.findall(r"^Inst (\S+)", simulation.stdout, re.MULTILINE)


def _unpack_debian_packages(packages: tuple[str, ...], destination: Path, log: TextIO) -> None:
    """Unpack these packages, whether or not they are installed, and their missing dependencies."""
    needed = sorted({*_list_missing_packages(packages, log), *packages})
    _download_and_unpack(needed, destination, log)


def _download_and_unpack(packages: list[str], destination: Path, log: TextIO) -> None:
    destination.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=destination.parent) as scratch:
        download = ("apt-get", "--quiet", "download", *packages)
        subprocess.run(download, check=True, cwd=scratch, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        unpacked = Path(scratch) / "unpacked"
        for archive in sorted(Path(scratch).glob("*.deb")):
            _run(log, "dpkg", "-x", archive, unpacked)
        # Leave no program behind that runs as the user who unpacked it.
        _run(log, "chmod", "-R", "ug-s", unpacked)
        shutil.rmtree(destination, ignore_errors=True)
        unpacked.rename(destination)
