# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that psycopg is usable, and explain how to install it for the running interpreter."""

from __future__ import annotations

import os
import shlex
import shutil
import sys

from ..common.driver import OLDEST_PSYCOPG, PSYCOPG_PROBLEM, get_psycopg_version, psycopg
from ..common.failure import Failure

_OLDEST = ".".join(map(str, OLDEST_PSYCOPG))

#: The name of the package with psycopg 3, by package manager.
_PACKAGES = {"apt": "python3-psycopg", "dnf": "python3-psycopg3"}

#: The directories of the interpreters that a distribution's packages are installed for.
_SYSTEM_DIRECTORIES = ("/usr/bin", "/bin", "/usr/libexec")


def require_psycopg(runs_on: str) -> None:
    """Check that psycopg is installed and recent enough.

    Args:
        runs_on: The machine on which this process runs, such as ``host "db1"``.

    Raises:
        Failure: With ``missing_library`` or ``library_too_old``.
    """
    location = f'for Python "{sys.executable}" on {runs_on}'
    if PSYCOPG_PROBLEM is not None:
        # If libpq is missing, psycopg lists its attempts on several lines.
        reason = " ".join(PSYCOPG_PROBLEM.split())
        message = f"could not import psycopg 3 {location}: {reason}"
        raise Failure("missing_library", message, hint=_advise_installation())
    if get_psycopg_version() < OLDEST_PSYCOPG:
        message = f"psycopg {psycopg.__version__} {location} is older than {_OLDEST}"
        raise Failure("library_too_old", message, hint=_advise_installation())


def _advise_installation() -> str:
    pip_command = f"{shlex.quote(sys.executable)} -m pip install 'psycopg[binary]>={_OLDEST}'"
    if os.path.dirname(sys.executable) in _SYSTEM_DIRECTORIES:
        for manager, package in _PACKAGES.items():
            if shutil.which(manager, path="/usr/bin"):
                return (
                    f'Run "{manager} install {package}" there or, if the distribution has no such package '
                    f"in version {_OLDEST} or later: {pip_command}"
                )
    return f"Run there: {pip_command}"
