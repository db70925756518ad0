---
namespace: pg_access
name: reconcile
version: 1.0.0
readme: README.md
authors:
  - The pg_access.reconcile authors
description: >-
  Declares who may do what in a PostgreSQL database: roles, memberships, schemas, privileges and default
  privileges in one manifest, compared with the catalog and applied in one transaction.
license:
  - GPL-3.0-or-later
tags:
  - postgresql
  - database
  - security
  - access
  - privileges
dependencies: {}
# Placeholders: see the checklist in docs/contributing/release.md.
repository: https://example.org/reconcile
documentation: https://example.org/reconcile/tree/main/docs
homepage: https://example.org/reconcile
issues: https://example.org/reconcile/issues
build_ignore:
  # What only a checkout needs: the tools that check and build, and what they leave behind.
  - .build
  - .ci
  - .git
  - .github
  - .gitignore
  - "*.hypothesis"
  - "*.mypy_cache"
  - "*.pytest_cache"
  - "*.ruff_cache"
  - .venv
  - Makefile
  - benchmarks
  - noxfile.py
  - tools
  - tests/output
  - tests/integration/integration_config.yml
  - changelogs/.plugin-cache.yaml
  # Only the tests that ansible-test runs are shipped: unit and integration.
  - tests/awx
  - tests/browser
  - tests/data
  - tests/fuzz
  - tests/packaging
  - tests/runner
  - tests/server
  - tests/site
  - tests/unit/test_documentation.py
  # These patterns leave the support code that they need. tests/packaging/test_archive.py lists it.
  - tests/support/[!_psu]*
  - tests/support/p[!al]*
  - tests/support/s[!e]*
  - tests/support/passwords.py
  - tests/support/patches.py
  - tests/support/plan_coverage.py
  - tests/support/playbooks.py
  # Build output and bytecode.
  - "*.tar.gz"
  - "__pycache__"
  - "*.pyc"
