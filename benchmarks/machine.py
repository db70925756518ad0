# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Describe the machine and software versions of a measurement, omitting the host name."""

from __future__ import annotations

import os
import platform
import re
import subprocess
from importlib import metadata
from pathlib import Path

import psycopg

from benchmarks import paths
from tests.support import servers


def describe_machine() -> dict[str, object]:
    return {
        "processor": _read_processor(),
        "cores": os.cpu_count() or 0,
        "memory": os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES"),
        "system": f"{platform.system()} {platform.release().partition('-')[0]}",
        "load": round(os.getloadavg()[0], 1),
    }


def _read_processor() -> str:
    try:
        match = re.search(r"^model name\s*:\s*(.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    except OSError:
        match = None
    return match[1].strip() if match else platform.machine()


def read_versions() -> dict[str, str]:
    text = (paths.ROOT / "galaxy.yml").read_text()
    match = re.search(r"^version: *(\S+)", text, re.MULTILINE)
    output = subprocess.run([servers.install_psql(), "--version"], check=True, capture_output=True, text=True).stdout
    return {
        "collection": match[1] if match else "",
        "python": platform.python_version(),
        "ansible-core": metadata.version("ansible-core"),
        "psycopg": psycopg.__version__,
        "libpq": str(psycopg.pq.version()),
        "psql": output.split()[-1] if output else "",
    }
