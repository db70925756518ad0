# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Perform AWX's steps before and after a job. This requires a Python with ansible-runner.

``relay.py transmit`` reads a job's parameters as JSON and writes a stream for a worker. ``relay.py process DIRECTORY``
reads the worker's response into the artifacts of a private data directory.
"""

from __future__ import annotations

import json
import sys

import ansible_runner


def main() -> None:
    command, *arguments = sys.argv[1:]
    if command == "transmit":
        parameters = json.load(sys.stdin)
        ansible_runner.run(streamer="transmit", _output=sys.stdout.buffer, **parameters)
    else:
        ansible_runner.run(
            streamer="process", _input=sys.stdin.buffer, private_data_dir=arguments[0], ident="job", quiet=True
        )


if __name__ == "__main__":
    main()
