---
namespace: pg_access
name: reconcile
version: 1.0.0
readme: README.md
authors:
  - The pg_access.reconcile authors
description: >-
  Declarative PostgreSQL access management. Describe roles, memberships and privileges in YAML, review the plan
  in check mode, and apply it in one transaction per database.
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
  # Development tools, their configuration and their caches.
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
  - tests/real_databases
  - tests/runner
  - tests/server
  - tests/site
  - tests/unit/test_documentation.py
  # Exclude the support code that neither those tests nor the demo need. tests/packaging/test_archive.py lists the rest.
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
