# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Save the measurements after each round, so that an interrupted run can resume."""

from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path
from typing import Any

from benchmarks import paths

#: A measurement: elapsed time, CPU time, memory and other details.
Sample = dict[str, Any]
#: The measurements of all tools in one round.
Round = dict[str, Sample]

#: Changing any of these files invalidates the measurements.
_MEASURED = ("plugins", "benchmarks")
_NOT_MEASURED = frozenset({"report.py", "plot.py", "figures.py", "targets.py"})


def compute_signature() -> str:
    """Return a hash of the code that the measurements depend on."""
    digest = hashlib.sha256()
    for directory in _MEASURED:
        for path in sorted((paths.ROOT / directory).rglob("*.py")):
            if path.name not in _NOT_MEASURED and not path.name.startswith(("test_", "conftest")):
                digest.update(path.relative_to(paths.ROOT).as_posix().encode() + b"\0" + path.read_bytes())
    return digest.hexdigest()


def build_key(version: int, size: str, work: str) -> str:
    return f"{version}/{size}/{work}"


class Store:
    """Stores rounds by version, size and workload, and facts by name."""

    def __init__(self, path: Path, *, allow_stale: bool = False) -> None:
        """With ``allow_stale``, also load measurements taken with other versions of the code."""
        self.path = path
        self.data: dict[str, Any] = {"signature": compute_signature(), "facts": {}, "rounds": {}}
        #: Whether there are measurements of an earlier run.
        self.continued = False
        if path.exists():
            data = json.loads(path.read_text())
            if allow_stale or data.get("signature") == self.data["signature"]:
                self.data, self.continued = data, True

    def save(self) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        new = self.path.with_suffix(".new")
        new.write_text(json.dumps(self.data, indent=1))
        os.replace(new, self.path)

    def get_rounds(self, key: str) -> list[Round]:
        """Return the complete rounds of a workload."""
        rounds: list[Round] = self.data["rounds"].get(key, [])
        return rounds

    def add_round(self, key: str, measured: Round) -> None:
        self.data["rounds"].setdefault(key, []).append(measured)
        self.save()

    def get_fact(self, name: str) -> Any:
        return self.data["facts"].get(name)

    def set_fact(self, name: str, value: Any) -> None:
        self.data["facts"][name] = value
        self.save()
