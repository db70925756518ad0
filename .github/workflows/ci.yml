---
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
name: CI
"on":
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: 43 3 * * 1
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  # The README's two commands, as an ordinary user.
  readme:
    uses: ./.github/workflows/run-on-ubuntu.yml
    with:
      make: demo test

  pipelines:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1  # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97  # v7.0.0
        with:
          python-version-file: .python-version
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476  # v3.0.0
      - run: make test-rest PART=pipelines

  ansible-core:
    strategy:
      fail-fast: false
      matrix:
        version: ["2.16", "2.17", "2.18", "2.19", "2.20", "2.21", "2.22"]
        # The tests of the controller's code, and every sanity test.
        session: [ansible, sanity]
    uses: ./.github/workflows/run-on-ubuntu.yml
    with:
      make: test-all PART=${{ matrix.session }}-${{ matrix.version }}

  # Its failures come from other people's commits, so it blocks neither a pull request nor a release.
  ansible-core-devel:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/run-on-ubuntu.yml
    with:
      make: ansible-devel

  postgresql:
    strategy:
      fail-fast: false
      matrix:
        version: [15, 16, 17, 18, 19]
    uses: ./.github/workflows/run-on-debian.yml
    with:
      make: test-rest PART=server-${{ matrix.version }}

  other:
    strategy:
      fail-fast: false
      matrix:
        make:
          - test-rest PART='ssh oldest-psycopg'
          - test-rest PART='awx runner'
          - test-rest PART='package docs browser fuzz'
          - test-rest PART=playbooks
          - playbooks TARGETS='secret_output password_lookups'
    uses: ./.github/workflows/run-on-debian.yml
    with:
      make: ${{ matrix.make }}
