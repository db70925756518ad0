# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Adapt the tools to this machine: its Python interpreters and the user's package index.

This module runs before nox is installed, with the user's `python3`, so it uses only the standard library of Python 3.9.
"""

from __future__ import annotations

import ast
import os
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path

from layout import BUILD, ROOT

#: The version of Python that the development tools run on, such as "3.15".
PYTHON_VERSION = (ROOT / ".python-version").read_text(encoding="utf-8").strip()
_MINOR = int(PYTHON_VERSION.removeprefix("3."))

#: Later versions are a last resort, because the locked packages may have no wheels for them.
_NEWER_MINORS = range(_MINOR + 1, 40)

#: Earlier versions only test the collection, with an older ansible-core or as the Python of a managed host.
_OLDER_MINORS = range(9, _MINOR)

#: uv does not read pip's configuration, so these settings are passed as environment variables.
_UV_VARIABLES = {"index-url": "UV_DEFAULT_INDEX", "extra-index-url": "UV_INDEX", "cert": "SSL_CERT_FILE"}


@cache
def build_search_path() -> str:
    """Return PATH with the shims of version managers replaced by real interpreters.

    A shim exists for every installed version but refuses to run unless that version is active. Both ansible-test and
    `find_python` would take it for a working interpreter.
    """
    directories = []
    for directory in os.get_exec_path():
        if Path(directory).name == "shims":
            directories += _list_pyenv_directories(Path(directory).parent)
        else:
            directories.append(directory)
    directories.append(os.path.join(sys.base_prefix, "bin"))
    directories += _list_pyenv_directories(Path(os.environ.get("PYENV_ROOT") or Path.home() / ".pyenv"))
    return os.pathsep.join(dict.fromkeys(directories))


def _list_pyenv_directories(pyenv_root: Path) -> list[str]:
    directories: list[Path] = []
    for minor in (_MINOR, *reversed(_OLDER_MINORS), *_NEWER_MINORS):
        directories += sorted(pyenv_root.glob(f"versions/3.{minor}.*/bin"), reverse=True)
    return list(map(str, directories))


def find_python(minors: range) -> str | None:
    """Return the newest interpreter among these minor versions of Python 3 that can create virtual environments."""
    for minor in reversed(minors):
        python = _find_interpreter(minor)
        if python:
            return python
    return None


def require_python() -> str:
    """Return an interpreter of the version in `.python-version`, or else a newer one. Exit if there is neither."""
    python = _find_interpreter(_MINOR) or find_python(_NEWER_MINORS)
    if python is None:
        raise SystemExit(
            f"could not find Python {PYTHON_VERSION} or later with the venv and ensurepip modules\n"
            f'Hint: Install it, for example with "uv python install {PYTHON_VERSION}", and put python{PYTHON_VERSION} '
            "on PATH. Only the demo and the development tools need this version."
        )
    return python


@cache
def _find_interpreter(minor: int) -> str | None:
    for directory in build_search_path().split(os.pathsep):
        python = shutil.which(f"python3.{minor}", path=directory)
        if python is None:
            continue
        # Debian ships ensurepip separately, and builds from source can lack the other libraries.
        probe = subprocess.run([python, "-c", "import ctypes, ensurepip, ssl, zlib"], capture_output=True, check=False)
        if probe.returncode == 0:
            return os.path.realpath(python)
    return None


@cache
def _read_pip_settings() -> dict[str, str]:
    """Return the user's pip settings. As in pip, `PIP_*` variables override the configuration files."""
    command = [sys.executable, "-m", "pip", "config", "list"]
    listing = subprocess.run(command, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL).stdout
    settings = {}
    for line in sorted(listing.splitlines(), key=lambda line: line.startswith(":env:")):
        key, _separator, literal = line.partition("=")
        if literal.startswith(("'", '"')):
            option = key.rpartition(".")[2]
            settings[option] = str(ast.literal_eval(literal))
    return settings


def build_uv_variables() -> dict[str, str]:
    """Return the environment variables that point uv to the same package index as the user's pip."""
    variables = {"UV_PYTHON_DOWNLOADS": "never", "UV_NO_CONFIG": "1"}
    for option, value in _read_pip_settings().items():
        if option in _UV_VARIABLES:
            variables[_UV_VARIABLES[option]] = " ".join(value.split())
    return variables


def create_home(name: str) -> Path:
    """Create a home directory for tools that would otherwise write to the user's `~/.ansible`.

    It has the user's pip settings, and a pip cache that all such directories share.
    """
    home = BUILD / "homes" / name
    config = home / ".config" / "pip" / "pip.conf"
    config.parent.mkdir(parents=True, exist_ok=True)
    # The settings can include credentials for a private index.
    home.chmod(0o700)

    settings = {"cache-dir": str(BUILD / "cache" / "pip"), **_read_pip_settings()}
    lines = ["[global]"]
    for option, value in settings.items():
        indented_value = value.replace("\n", "\n    ")
        lines.append(f"{option} = {indented_value}")
    config.write_text("\n".join(lines) + "\n", encoding="utf-8")
    config.chmod(0o600)
    return home
