# Everything is created under .build/. CONTRIBUTING.md lists the prerequisites, and noxfile.py defines the checks.
# Python 3.9 or later can start the tools, which then look for the version in .python-version.
PYTHON ?= $(shell python3 -c 'import sys; sys.exit(sys.version_info < (3, 9))' && echo python3 || echo python$$(cat .python-version))
NOX = $(PYTHON) tools/run_nox.py
SUITE = $(PYTHON) tools/run_suite.py
BIN = .build/venvs/dev/bin

PART ?=
PG ?=
K ?=
TARGETS ?=
TESTS ?=
MUTANTS ?=
FUZZ_EXAMPLES ?= 12000
BENCH_PART ?=
export BENCH_JOBS BENCH_LDAP2PG BENCH_PG BENCH_PGROLES BENCH_ROUNDS BENCH_SHAPES BENCH_SIZES BENCH_TOOLS

.PHONY: help test test-rest test-all coverage lint units sanity playbooks server-tests generate mutants faults load fuzz bench docs build \
	ansible-devel dev demo demo-server screenshot try-service update-tools clean

help:
	@echo "make test          run the linters, the unit tests and the smoke tests (JOBS=2)"
	@echo "make test-rest     run what CI runs after make test (PART=server-16)"
	@echo "make coverage      measure the coverage of make test, or of other tests (TESTS=tests/server/output)"
	@echo "make lint units    run the linters and the unit tests, in about two minutes"
	@echo "make server-tests  run the tests against PostgreSQL (PG=16,18 K=expression)"
	@echo "make playbooks     run ansible-test integration (TARGETS='name ...')"
	@echo "make sanity        run ansible-test sanity"
	@echo "make dev           install the development environment in .build/venvs/dev"
	@echo "make generate      regenerate the option documentation and the JSON Schema"
	@echo "make docs          build the documentation in .build/docs/html"
	@echo "make demo          run the demo on a throwaway PostgreSQL 18 server"
	@echo "make demo-server   start the demo database and leave it running"
	@echo "make screenshot    generate docs/report.png from the demo"
	@echo "make build         build the collection's archive in .build/dist"
	@echo "make update-tools  update tools/locks to the newest releases"
	@echo "make clean         remove .build"
	@echo
	@echo "On a schedule and before a release:"
	@echo "make test-all      run all tests, which takes hours (PART=servers)"
	@echo "make ansible-devel test with the development version of ansible-core, from GitHub"
	@echo "make mutants       inject bugs and check that the tests catch them (MUTANTS='planner/ store/' PG=18)"
	@echo "make faults        interrupt a run at every statement (PG=16,18)"
	@echo "make load          start many runs concurrently (PG=16,18 LOAD_ROUNDS=40)"
	@echo "make fuzz          test with random input (FUZZ_EXAMPLES=12000)"
	@echo "make try-service   run the everyday jobs on the disposable server in PGHOST (DISPOSABLE=its host)"
	@echo "make bench         measure whole plays and other tools (BENCH_PART=shapes BENCH_SHAPES=tenants:500)"

test:
	@TIER=smoke $(SUITE)

test-rest test-all:
	@TIER=$(@:test-%=%) $(SUITE) $(if $(PART),--tags $(PART))

coverage:
	@$(NOX) -s coverage -- $(TESTS)

dev lint sanity docs build ansible-devel:
	@$(NOX) -s $@

units:
	@$(NOX) -s units -- -n auto

playbooks:
	@$(NOX) -s playbooks -- $(TARGETS)

generate: dev
	@$(BIN)/python tools/generate.py

server-tests: dev
	@$(BIN)/pytest -q -n auto $(if $(PG),--pg $(PG)) $(if $(K),-k "$(K)") tests/server

mutants: dev
	@$(BIN)/python tools/mutants.py $(if $(PG),--pg $(PG)) $(MUTANTS)

faults: dev
	@FAULTS=long $(BIN)/pytest -q --pg $(or $(PG),all) tests/server/resilience/test_faults.py

load: dev
	@LOAD=long $(BIN)/pytest -q --pg $(or $(PG),all) -k test_twenty_runs_at_once tests/server/resilience/test_load.py

fuzz: dev
	@FUZZ=long FUZZ_EXAMPLES=$(FUZZ_EXAMPLES) $(BIN)/pytest -q -s --pg $(or $(PG),all) \
		tests/fuzz tests/server/manifest/test_bad_input.py

bench: dev
	@PYTHONPATH=tools $(BIN)/python -m benchmarks.bench $(BENCH_PART)

try-service: dev
	@PATH="$(abspath $(BIN)):$$PATH" ANSIBLE_COLLECTIONS_PATH="$$($(PYTHON) tools/tree.py)" \
		$(BIN)/python -B tests/integration/targets/managed_service/lifecycle.py

update-tools:
	@$(PYTHON) tools/update.py

demo demo-server:
	@$(NOX) -s demo
	@PATH="$$(cd .build/venvs/demo/bin && pwd -P):$$PATH" demo/run $(if $(filter demo-server,$@),server)

screenshot:
	@$(NOX) -s demo
	@.build/venvs/demo/bin/python -B tools/screenshot.py

clean:
	rm -rf .build/* .build
