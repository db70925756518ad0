# Everything is made under .build/. CONTRIBUTING.md says what a checkout needs.
PYTHON ?= python3
CHECKS = $(PYTHON) tools/checks.py

# Server tests: versions (PG=16,18) and pytest's -k (K="idm or quo"). Playbooks: TARGETS="name ...".
PG ?=
K ?=
TARGETS ?=
comma = ,

# Fuzzer: how many inputs of each of the two kinds (FUZZ_EXAMPLES=30000).
FUZZ_EXAMPLES ?= 12000

# Benchmark: BENCH_PG=18 BENCH_SIZES=10x10,20x50 BENCH_ROUNDS=1 BENCH_TOOLS=none leave something out.
export BENCH_PG BENCH_SIZES BENCH_ROUNDS BENCH_TOOLS

.PHONY: help test test-all lint units sanity playbooks server-tests generate mutants faults load fuzz bench docs build demo \
	demo-server update-tools clean

help:
	@echo "make test          everything that CI runs, in about 20 minutes"
	@echo "make lint units    linters, and the tests that need no server: two minutes"
	@echo "make server-tests  tests against real servers (PG=16,18 K=expression)"
	@echo "make playbooks     ansible-test integration (TARGETS=...)"
	@echo "make sanity        ansible-test sanity"
	@echo "make generate      write the option documentation from manifest/spec.py"
	@echo "make docs          build the documentation in .build/docs/html"
	@echo "make demo          a guided tour on a PostgreSQL 18 of its own"
	@echo "make demo-server   the tour's database, left running to explore"
	@echo "make build         build the collection's archive in .build/dist"
	@echo "make update-tools  update tools/locks to the newest releases"
	@echo "make clean         remove .build"
	@echo
	@echo "Before a release:"
	@echo "make test-all      every test on every version of PostgreSQL and ansible-core: a night"
	@echo "make mutants       put bugs into the engine, to see that the tests find them"
	@echo "make faults        interrupt runs at every statement (PG=16,18)"
	@echo "make load          many runs at the same time (PG=16,18 LOAD_ROUNDS=40)"
	@echo "make fuzz          random input (FUZZ_EXAMPLES=...)"
	@echo "make bench         speed, beside other tools (BENCH_PG, BENCH_SIZES, BENCH_ROUNDS, BENCH_TOOLS)"

test:
	@$(CHECKS)

test-all:
	@$(CHECKS) --all

lint units sanity docs:
	@$(CHECKS) $@

playbooks:
	@$(CHECKS) $@ $(if $(TARGETS),--targets $(TARGETS))

# The environment for contributors; what follows runs in it.
DEV = bin=$$($(PYTHON) tools/environments.py dev) &&
SERVERS = $(DEV) "$$bin/python" tests/support/servers.py prepare $(subst $(comma), ,$(PG)) &&

generate:
	@$(DEV) "$$bin/python" tools/generate.py

server-tests:
	@$(SERVERS) "$$bin/pytest" -q -n auto $(if $(PG),--pg $(PG)) $(if $(K),-k "$(K)") tests/server

mutants:
	@$(SERVERS) "$$bin/python" tools/mutants.py

faults:
	@$(SERVERS) FAULTS=long "$$bin/pytest" -q --pg $(or $(PG),all) tests/server/resilience/test_faults.py

load:
	@$(SERVERS) LOAD=long "$$bin/pytest" -q --pg $(or $(PG),all) -k test_twenty_runs_at_once tests/server/resilience/test_load.py

fuzz:
	@$(SERVERS) FUZZ=long FUZZ_EXAMPLES=$(FUZZ_EXAMPLES) "$$bin/pytest" -q -s --pg $(or $(PG),all) tests/fuzz tests/server/manifest/test_bad_input.py

bench:
	@$(DEV) "$$bin/python" tests/bench/bench.py

build:
	@$(CHECKS) --build

update-tools:
	@$(PYTHON) tools/update.py

demo demo-server:
	@bin=$$($(PYTHON) tools/environments.py demo) && PATH="$$bin:$$PATH" demo/run $(filter-out demo,$(@:demo-%=%))

clean:
	rm -rf .build/* .build
