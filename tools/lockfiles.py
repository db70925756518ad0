# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the lock files in `tools/locks/`, which `make update-tools` writes."""

from __future__ import annotations

import re
from dataclasses import dataclass

from layout import ROOT

LOCKS = ROOT / "tools" / "locks"


@dataclass(frozen=True)
class CoreRelease:
    """A release of ansible-core to test with.

    Attributes:
        version: The full version, such as "2.16.20".
        python_minors: The minor versions of Python 3 that it can be tested with.
        overrides: Pins for the dependencies that are too new in `python.txt`, for it or for its Python.
    """

    version: str
    python_minors: range
    overrides: tuple[str, ...]

    @property
    def series(self) -> str:
        """The version without its patch level, such as "2.16"."""
        return self.version.rpartition(".")[0]


def read_lock(name: str) -> list[str]:
    """Return the lines of a lock file, without comments."""
    lines = (LOCKS / name).read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def parse_package_name(requirement: str) -> str:
    """Return the package name of a requirement such as "pytest==9.2.0"."""
    return re.split("[=<> ]", requirement)[0]


def read_core_releases() -> list[CoreRelease]:
    """Return the locked release of each supported ansible-core series, oldest first."""
    releases = []
    for line in read_lock("ansible-core.txt"):
        version, oldest_python, newest_python, *overrides = line.split()
        oldest_minor = int(oldest_python.removeprefix("3."))
        newest_minor = int(newest_python.removeprefix("3."))
        releases.append(CoreRelease(version, range(oldest_minor, newest_minor + 1), tuple(overrides)))
    return releases


def build_constraints(core: CoreRelease) -> list[str]:
    """Return the pins of `python.txt`, adjusted for a release of ansible-core."""
    pins = [f"ansible-core=={core.version}", *core.overrides]
    overridden = {parse_package_name(pin) for pin in pins}
    for pin in read_lock("python.txt"):
        if parse_package_name(pin) not in overridden:
            pins.append(pin)
    return pins
