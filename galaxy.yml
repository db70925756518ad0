---
namespace: pg_access
name: reconcile
version: 4.0.0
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
documentation: https://docs.example.org/reconcile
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
  - .python-version
  - .venv
  - Makefile
  - benchmarks
  - demo
  - noxfile.py
  - pyproject.toml
  - tools
  - changelogs/.plugin-cache.yaml
  - changelogs/fragments
  # Documentation for contributors, and the sources of the website.
  - CONTRIBUTING.md
  - docs/_static
  - docs/conf.py
  - docs/contributing
  # The tests, except for tests/config.yml, which ansible-test sanity needs.
  - tests/awx
  - tests/browser
  - tests/conftest.py
  - tests/data
  - tests/fuzz
  - tests/integration
  - tests/output
  - tests/packaging
  - tests/real_databases
  - tests/runner
  - tests/sanity
  - tests/server
  - tests/site
  - tests/support
  - tests/unit
  # Build output and bytecode.
  - "*.tar.gz"
  - "__pycache__"
  - "*.pyc"
