---
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
name: CI
"on":
  push:
    branches: [main]
    tags: ["*"]
  pull_request:
  # A run that a maintainer starts manually uses `make test-all`.
  workflow_dispatch:
permissions:
  contents: read
jobs:
  checks:
    name: Checks
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # The oldest ansible-core needs Python 3.12 or earlier, and the newest needs 3.13 or later.
      - uses: actions/setup-python@v5
        with:
          python-version: |
            3.12
            3.13
      - name: Run all checks
        run: ${{ github.event_name == 'workflow_dispatch' && 'make test-all' || '.ci/run' }}
      - name: Upload the session logs
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: .build/logs
          include-hidden-files: true
