# The project's commands. `make demo` and `make test` need a Debian or Ubuntu machine with Python 3.11, Go and root.
SHELL := bash
.DELETE_ON_ERROR:
.PHONY: help test test-slow binaries images lint types unit component simulation golden tooling contract integration e2e e2e-all bench bench-ledger bench-reader bench-rollout bench-backup soak fuzz demo demo-clean cluster cluster-down plugin release crd docs clean

PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
# SUITE=quick or SUITE=slow limits a level to the tests of `make test` or `make test-slow`.
SUITE ?=
RESULTS := build/results$(if $(SUITE),/$(SUITE))
SELECTION_quick := quick
SELECTION_slow := not quick
SELECTION = $(SELECTION_$(SUITE))
PYTEST = $(BIN)/pytest --junitxml=$(RESULTS)/$@.xml
# A test that hangs prints where, and fails: the levels after it still run. It may have to build Kubernetes first.
DEADLINE = -o faulthandler_timeout=$(or $(TEST_SECONDS),2400) -o faulthandler_exit_on_timeout=true
# Tests start Python hundreds of times; without its cache each start compiles the project anew.
unexport PYTHONDONTWRITEBYTECODE
SCENARIO ?=
LANES ?= 3
STAMP := $(VENV)/.installed-$(shell cat requirements-dev.lock pyproject.toml | sha256sum | cut -c1-16)

help: ## Say what there is
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

LEVELS = TEST_SECONDS=900 $(BIN)/python tests/levels.py

test: ## The quick suite: lint, types, unit tests, a short simulation, and the main tests of the other levels
	@$(MAKE) --no-print-directory --jobs=3 binaries images lint types
	@$(LEVELS) quick unit component simulation contract integration e2e

test-slow: $(STAMP) ## The slow suite: a longer simulation, and the tests that `make test` leaves out
	@$(MAKE) --no-print-directory --jobs=2 binaries images
	@HISTORIES=$(or $(HISTORIES),50) $(LEVELS) slow simulation tooling contract integration e2e

# Installing packages, checking types and building images each use one CPU, so the suites run them concurrently with
# the Go builds. A failed build is ignored here: the level that needs it builds it again and reports the error.
binaries:
	-@e2e/cluster/cluster binaries

# This waits for the virtual environment because both may run apt-get.
images: $(STAMP)
ifneq ($(CLUSTER),existing)
	-@e2e/cluster/cluster image build ccf-operator:e2e . --file Dockerfile
	-@e2e/cluster/cluster image build ccf-simulator:e2e . --file tests/simulator/Dockerfile
endif

lint: $(STAMP) ## Style, and that each layer uses only those below it
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/lint-imports

types: $(STAMP) ## Check the types of the source
	$(BIN)/mypy operator/ccf_operator hack

# Tests of whole decisions drive the simulation's model through `unit.domain.world`.
SIMULATED = tests/unit/simulation $(shell grep -rl --include='test_*.py' unit.domain.world tests/unit/domain)

unit: $(STAMP) ## The pure tests, without the simulation
	$(PYTEST) --numprocesses=logical --dist=worksteal tests/unit $(addprefix --ignore=,$(SIMULATED)) -m "not component"

component: $(STAMP) ## The tests in tests/unit that start processes or servers, or that read large inputs
	$(PYTEST) --numprocesses=logical --dist=worksteal -m component \
		$$(grep -rl --include='test_*.py' pytest.mark.component tests/unit)

# The slow suite repeats the random histories, which Hypothesis marks, with more examples.
SIMULATIONS_quick := not exhaustive
SIMULATIONS_slow := hypothesis or exhaustive

simulation: $(STAMP) ## Fixed and random histories, and every mutation; HISTORIES=n random ones of each kind (default 20)
	CCF_HISTORIES=$(or $(HISTORIES),20) $(PYTEST) --numprocesses=logical --dist=worksteal $(SIMULATED) \
		-m "$(SIMULATIONS_$(SUITE))"

golden: $(STAMP) ## Regenerate the golden files that hold the product's wording; review them with `git diff`
	$(BIN)/pytest --snapshot-update $$(grep -rlw --include='test_*.py' wording tests/unit tests/tooling)

tooling: $(STAMP) ## What the tests and the docs are made with: simulator, test cluster, demo, bench, generators
	$(PYTEST) --numprocesses=logical --dist=worksteal tests/tooling

soak: $(STAMP) ## Thousands of histories of the decisions' model, others each time; HISTORIES=n of each kind (default 3000)
	CCF_SOAK=1 CCF_HISTORIES=$(or $(HISTORIES),3000) $(PYTEST) --numprocesses=logical --dist=worksteal tests/unit/simulation

fuzz: $(STAMP) ## Fuzz the parsers with atheris, outside CI; TARGET=ledger for one parser; FUZZ_SECONDS=n for each (default 120)
	test -d build/atheris || $(BIN)/pip install --quiet --disable-pip-version-check --target build/atheris atheris==3.0.0
	for target in $(or $(TARGET),ledger snapshot cose http manifest); do \
		PYTHONPATH=operator:tests:build/atheris $(BIN)/python -m fuzz $$target build/fuzz \
			-max_total_time=$(or $(FUZZ_SECONDS),120) || exit; \
	done

contract: $(STAMP) ## The simulator against recordings and ledgers of real CCF nodes
	$(PYTEST) $(DEADLINE) --numprocesses=auto --dist=loadfile tests/contract -m "$(SELECTION)"

INTEGRATION = $(PYTEST) $(DEADLINE) --numprocesses=auto --dist=worksteal tests/integration

integration: $(STAMP) ## The operator against a real API server, one for each processor; CCF_VERSION=6.0.28 of the simulator
	$(INTEGRATION) -m "$(SELECTION)"

# Those marked `alone` come last, which the order is kept for.
SCENARIOS = $(PYTEST) --numprocesses=$(LANES) --dist=loadgroup --no-loadscope-reorder e2e

e2e: $(STAMP) ## The scenarios of both suites on real kubelets; SCENARIO=name runs those so named; CCF_VERSION=…; CLUSTER=existing, CCF_IMAGE=… elsewhere
	$(SCENARIOS) $(if $(SCENARIO),-k "$(SCENARIO)",-m "not extended$(if $(SUITE), and $(SELECTION))")

e2e-all: $(STAMP) ## All scenarios and the integration tests, on simulated CCF 6.0.28 and 7.0.24; CCF_VERSION=… only that
	@$(if $(CCF_IMAGE),,$(INTEGRATION) -m "not runs_ccf" --junitxml=$(RESULTS)/integration-without-ccf.xml || failed=1;) \
	for version in $(if $(CCF_IMAGE)$(CCF_VERSION),"$(CCF_VERSION)",6.0.28 7.0.24); do \
		echo "CCF $$version"; export CCF_VERSION=$$version; \
		$(SCENARIOS) --junitxml=$(RESULTS)/e2e-all$${version:+-$$version}.xml || failed=1; \
		$(if $(CCF_IMAGE),,$(INTEGRATION) -m runs_ccf --junitxml=$(RESULTS)/integration-$$version.xml || failed=1;) \
	done; exit $${failed:-0}

bench: $(STAMP) ## The operator's recovery against a script that has nothing to decide; RUNS=n of each (default 5)
	$(BIN)/python -m e2e.bench $(if $(RUNS),--runs $(RUNS))

bench-ledger: $(STAMP) ## The recovery of a long ledger from snapshots, against an empty one and one without them; SIZE=1GB (default 100MB)
	$(BIN)/python -m e2e.bench.long_ledger $(if $(SIZE),--size $(SIZE))

bench-reader: $(STAMP) ## Our reader of ledgers against that of PyPI's ccf 7, and of the checkout EARLIER_OPERATOR; needs no cluster
	PYTHONPATH=operator:tests $(BIN)/python -m integration.reader_speed

bench-rollout: $(STAMP) ## A rollout against a script that replaces nodes by members' commands; SIZE=1GB (default: no ledger)
	$(BIN)/python -m e2e.bench.rollout $(if $(SIZE),--size $(SIZE))

bench-backup: $(STAMP) ## Commit latency beside a copy, and a restore against rclone, which must be installed; SIZE=1GB
	$(BIN)/python -m e2e.bench.backup $(if $(SIZE),--size $(SIZE))

demo: $(STAMP) ## A network lost and recovered, live in the terminal, on a cluster of its own
	$(BIN)/python -m e2e.demo

demo-clean: $(STAMP) ## Remove what the demo left; the cluster stays
	$(BIN)/python -m e2e.demo clean

cluster: ## Bring up the test cluster and leave it up
	e2e/cluster/cluster up

cluster-down: ## Remove the test cluster without a trace
	e2e/cluster/cluster down

plugin: $(STAMP) ## Install the kubectl plugin `kubectl ccf` in .venv/bin
	@echo "export PATH=$(CURDIR)/$(BIN):\$$PATH"

release: ## Make the image (by buildah), the plugin as one file, its krew manifest, the packaged chart and SBOMs, in build/release
	$(PYTHON) -m venv --clear build/release-tools
	build/release-tools/bin/pip install --quiet --disable-pip-version-check --require-hashes -r hack/requirements/release.lock
	build/release-tools/bin/python -m hack.release build/release

crd: $(STAMP) ## Generate the CRDs and their reference pages from the models
	$(BIN)/python -m hack.crds crds charts/ccf-operator/files
	$(BIN)/python -m hack.crd_reference docs/reference

docs: crd ## Make the pages of docs/reference, the diagram in docs/recovery.md and the dashboard from the code
	$(BIN)/python -m hack.transition_diagram docs/recovery.md
	$(BIN)/python -m hack.cli_reference docs/reference/cli.md
	$(BIN)/python -m hack.conditions_page docs/reference/conditions.md
	$(BIN)/python -m hack.chart_values_page docs/reference/chart-values.md
	$(BIN)/python -m hack.limits_page docs/reference/limits.md
	$(BIN)/python -m hack.metrics_page docs/reference/metrics.md
	$(BIN)/python -m hack.dashboard charts/ccf-operator/dashboard.json
	$(BIN)/python -m hack.versions_page docs/reference/versions.md
	$(BIN)/python -m hack.configuration_page docs/reference/ccf-configuration.md

clean: ## Remove what was built in the tree
	rm -rf build $(VENV) .mypy_cache .pytest_cache .ruff_cache .hypothesis

$(STAMP): requirements-dev.lock pyproject.toml
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' || { echo "Python 3.11 or newer is needed"; exit 1; }
	@$(PYTHON) -c 'import ensurepip, venv' 2>/dev/null || { apt-get update -q && apt-get install -yq python3-venv; }
	$(PYTHON) -m venv $(VENV)
	$(BIN)/pip install --quiet --disable-pip-version-check --require-hashes -r requirements-dev.lock
	$(BIN)/pip install --quiet --disable-pip-version-check --no-deps --no-build-isolation --editable .
	@rm -f $(VENV)/.installed-*
	@touch $@
