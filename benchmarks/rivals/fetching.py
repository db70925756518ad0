# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Install each tool into its own directory, using the package registries' clients."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

#: The timeout for an installation, in seconds. Timeouts are shown in the results.
SECONDS = 1800

#: The number of lines to print of a failed command's output.
_TAIL = 20


class Unavailable(Exception):
    """A tool cannot be installed. The message gives the reason, which is published in the results."""


def run(purpose: str, *command: str | Path, cwd: Path | None = None, environment: dict[str, str] | None = None) -> str:
    """Run a command and return its output. `purpose` is for error messages."""
    words = [str(word) for word in command]
    try:
        process = subprocess.run(
            words,
            cwd=cwd,
            env=environment,
            check=False,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=SECONDS,
        )
    except OSError as error:
        raise Unavailable(f"{purpose} failed: {error.strerror}") from error
    except subprocess.TimeoutExpired as error:
        raise Unavailable(f"{purpose} took more than {SECONDS // 60} minutes") from error
    if process.returncode:
        # The output contains paths and host names, which must not be published.
        for line in (process.stdout + process.stderr).splitlines()[-_TAIL:]:
            print(line, file=sys.stderr)
        raise Unavailable(f"{purpose} failed with exit code {process.returncode}")
    return process.stdout


def create_environment(directory: Path, *installs: list[str]) -> Path:
    """Create a virtual environment with packages, and return its `bin`. Each list of arguments is one run of pip.

    The arguments are saved, and the next call with the same ones does nothing.
    """
    programs, wanted = directory / "bin", "\n".join(" ".join(words) for words in installs)
    stamp = directory / "installed"
    if stamp.exists() and stamp.read_text() == wanted:
        return programs
    stamp.unlink(missing_ok=True)
    purpose = f"The installation of {directory.name}"
    run(purpose, sys.executable, "-m", "venv", "--clear", directory)
    for words in installs:
        run(purpose, programs / "python", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *words)
    stamp.write_text(wanted)
    return programs


def read_version(programs: Path, package: str) -> str:
    """Return the version of an installed package."""
    script = f"import importlib.metadata as m; print(m.version({package!r}))"
    return run(f"The question for the version of {package}", programs / "python", "-c", script).strip()
