# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a program, and write its duration and resource usage to a JSON file: `launch.py FILE PROGRAM [ARGUMENT...]`.

On Linux, a process's peak memory includes that of its parent at the time of the fork, so this small script acts as the
parent.
"""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import time


def main() -> int:
    destination, *command = sys.argv[1:]
    began = time.perf_counter()
    exit_code = subprocess.call(command)
    wall = time.perf_counter() - began
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    figures = {"wall": wall, "client": usage.ru_utime + usage.ru_stime, "memory": usage.ru_maxrss / 1024}
    with open(destination, "w", encoding="utf-8") as file:
        json.dump(figures, file)
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
