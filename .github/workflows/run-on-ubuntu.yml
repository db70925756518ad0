---
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
# For the checks that need several versions of Python, but neither Debian's packages nor root.
name: Run make on Ubuntu
"on":
  workflow_call:
    inputs:
      make:
        description: The arguments for make.
        type: string
        required: true
permissions:
  contents: read
jobs:
  make:
    name: make ${{ inputs.make }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      # The modules run on Python 3.9, the older releases of ansible-core on 3.12, and the tools on 3.15.
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        with:
          python-version: |
            3.9
            3.12
            3.15
      - run: make ${{ inputs.make }}
      - name: Print the logs
        if: cancelled()
        run: tail -n 100 .build/logs/*.log
