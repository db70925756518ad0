---
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
name: Long suites
"on":
  schedule:
    - cron: 17 2 * * 6
  workflow_dispatch:
permissions:
  contents: read
jobs:
  postgresql:
    strategy:
      fail-fast: false
      matrix:
        version: [15, 16, 17, 18, 19]
    uses: ./.github/workflows/run-on-debian.yml
    with:
      make: test-all PART=server-${{ matrix.version }}
      timeout-minutes: 320

  other:
    strategy:
      fail-fast: false
      matrix:
        make:
          - test-all PART='ssh awx runner playbooks'
          - test-all PART='browser docs fuzz real-databases benchmarks'
          - mutants
          - faults PG=18
          - load
          - fuzz PG=18
    uses: ./.github/workflows/run-on-debian.yml
    with:
      make: ${{ matrix.make }}
      timeout-minutes: 350

  other-tools:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        with:
          python-version-file: .python-version
      # ldap2pg needs micromamba. pgroles needs cargo, which the runner has.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476  # v3.0.0
      - run: make test-all PART='pgroles ldap2pg'
