---
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
# For the checks that need Debian's packages or root.
name: Run make on Debian
"on":
  workflow_call:
    inputs:
      make:
        description: The arguments for make.
        type: string
        required: true
      timeout-minutes:
        type: number
        default: 45
permissions:
  contents: read
jobs:
  make:
    name: make ${{ inputs.make }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes }}
    container:
      image: python:3.15-bookworm
      # The SSH tests mount file systems, the fault tests need orphans to be reaped, and the servers' data is in memory.
      options: --privileged --init --shm-size 8g
    steps:
      - name: Install the prerequisites
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends jq npm
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - run: make ${{ inputs.make }}
      - name: Print the logs
        if: cancelled()
        run: tail -n 100 .build/logs/*.log
