# Run `make help` to list the targets. `make test` and the local test cluster require root, and what
# docs/get-started/requirements.md lists. `make check`, and `make demo` on an existing cluster, require neither Go nor root.
SHELL := bash
.DELETE_ON_ERROR:
.PHONY: help check prerequisites lock audit test test-slow test-extended list-extended binaries images lint types unit component simulation golden tooling contract integration e2e e2e-all e2e-ccf e2e-gitops bench bench-ledger bench-client-outage bench-reader bench-backup bench-archive bench-durability soak fuzz demo demo-clean demo-vm cluster cluster-down plugin release install-manifest crd docs docs-site clean

# sudo removes Go's usual directories from the PATH. On Debian, a user's PATH lacks the system programs.
export PATH := $(PATH):/usr/sbin:/sbin:/usr/local/go/bin:/snap/bin

IS_SUPPORTED := -c 'import sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null
ifndef PYTHON
PYTHON := $(shell python3 $(IS_SUPPORTED) && echo python3 || echo python3.15)
endif
REQUIRE_PYTHON = $(PYTHON) $(IS_SUPPORTED) || { echo "Python 3.15 or newer is required, but $(PYTHON) is older or missing. \
	Install it, or add PYTHON=/path/to/python to this command." >&2; exit 1; }
VENV := .venv
BIN := $(VENV)/bin
# SUITE=quick, slow or extended limits a level to the tests of `make test`, `make test-slow` or `make test-extended`.
# SUITE=both selects the first two.
SUITE ?=
# SLICE=n selects one slice of the extended tests. COMMIT=revision selects the slice that CI runs for that commit. The
# slice depends only on the commit's files, so a new commit message does not change it.
SLICES := 24
ifeq ($(origin COMMIT),command line)
$(if $(filter command line,$(origin SLICE)),$(error Set either SLICE or COMMIT, not both))
TREE := $(or $(shell git -c 'safe.directory=$(CURDIR)' rev-parse --quiet --verify --short=8 '$(COMMIT)^{tree}'),$(error COMMIT=$(COMMIT) is not a commit))
SLICE := $(shell tree=$(TREE); echo $$((0x$${tree:0:8} % $(SLICES) + 1)))
endif
ifneq ($(SLICE),$(firstword $(filter $(SLICE),$(shell seq $(SLICES)))))
$(error SLICE=$(SLICE) is not a number from 1 to $(SLICES))
endif
SLICING = $(if $(SLICE),-p support.suite.slices --slice=$(SLICE)/$(SLICES))
RESULTS := build/results$(if $(SUITE),/$(SUITE))
SELECTION_quick := quick
SELECTION_slow := not quick$(if $(SLICE),, and not extended)
SELECTION_both := $(if $(SLICE),,not extended)
SELECTION_extended := extended
SELECTION = $(SELECTION_$(SUITE))
SELECTION_OR_DEFAULT = $(or $(SELECTION),$(if $(SLICE),,not extended))
# TEST_SECONDS=n replaces the time limit that pyproject.toml sets for each test.
PYTEST = $(BIN)/pytest --junitxml=$(RESULTS)/$@.xml $(if $(TEST_SECONDS),-o faulthandler_timeout=$(TEST_SECONDS))
# The simulation can run at the lowest priority, and a scenario can wait for others or build the autoscaler.
simulation: TEST_SECONDS = 4800
e2e e2e-all e2e-ccf: TEST_SECONDS = 3600
soak e2e-gitops: TEST_SECONDS = 43200
# Tests start Python hundreds of times. Without the bytecode cache, each start would recompile the project.
unexport PYTHONDONTWRITEBYTECODE
# Tests also start kubectl and helm hundreds of times. Less garbage collection makes each start faster.
export GOGC ?= 400
SCENARIO ?=
LANES ?= 3
STAMP := $(VENV)/.installed-$(shell cat requirements-dev.lock pyproject.toml | { sha256sum 2>/dev/null || shasum -a 256; } | cut -c1-16)

help: ## List the targets
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 24

SHORT_SIMULATION := tests/histories/service/test_scenarios.py::test_scenario_reaches_its_expected_state \
	tests/histories/service/test_histories.py::test_network_recovers_from_harmless_faults_without_data_loss

# mypy uses one CPU, so it runs alongside the unit tests.
check: lint ## Run lint, types, unit tests and a short simulation. Needs only Python: no root, Go or cluster
	@$(MAKE) --no-print-directory --jobs=2 types unit
	@$(MAKE) --no-print-directory simulation SIMULATED="$(SHORT_SIMULATION)" HISTORIES=$(or $(HISTORIES),5)

LEVELS = TEST_SECONDS=900 $(BIN)/python tests/support/suite/levels.py

# `make test test-slow` runs each level once, with the tests of both suites. Its servers then start only once, and the whole
# simulation runs in the background.
BOTH_SUITES := $(and $(filter test,$(MAKECMDGOALS)),$(filter test-slow,$(MAKECMDGOALS)))

NEEDS_NPM := $(filter test-slow test-extended,$(MAKECMDGOALS))

prerequisites: ## Check that this computer can run `make test`, and install the missing Debian packages
	@$(REQUIRE_PYTHON)
ifneq ($(CLUSTER),existing)
	@$(PYTHON) e2e/cluster/cluster check --tool=go $(if $(NEEDS_NPM),--tool=npm)
endif

test: prerequisites ## Run the quick suite: lint, types, unit tests, and the main tests of the other levels
	@$(MAKE) --no-print-directory --jobs=3 binaries images lint types
	$(if $(BOTH_SUITES),,@HISTORIES=$(or $(HISTORIES),5) $(LEVELS) quick unit component simulation contract integration e2e)

test-slow: prerequisites $(STAMP) ## Run the slow suite: a longer simulation, and the tests that `make test` omits. SLICE=n or COMMIT=revision adds a slice of the extended tests
	$(if $(SLICE),@echo "This run includes slice $(SLICE) of $(SLICES) of the extended tests. To repeat it: make test-extended SLICE=$(SLICE)")
	@$(MAKE) --no-print-directory --jobs=2 binaries images
	@HISTORIES=$(or $(HISTORIES),50) $(LEVELS) $(if $(BOTH_SUITES),both unit component,slow) "simulation&" tooling contract integration e2e
	@$(MAKE) --no-print-directory docs-site

test-extended: prerequisites $(STAMP) ## Run the extended tests on one CCF version. SLICE=n or COMMIT=revision selects one slice
	@$(MAKE) --no-print-directory --jobs=2 binaries images
	@$(LEVELS) extended contract integration e2e

list-extended: $(STAMP) ## List the extended tests. SLICE=n or COMMIT=revision selects one slice
	$(if $(SLICE),@echo "Slice $(SLICE) of $(SLICES):")
	@set -o pipefail; $(BIN)/pytest --collect-only --quiet -m extended $(SLICING) tests/contract tests/integration e2e | grep ::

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

lint: $(STAMP) ## Check the code style and the import rules between layers
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/lint-imports

PLUGIN_SOURCE := operator/ccf_operator/cli operator/ccf_operator/constitution

types: $(STAMP) ## Type-check the source, and the plugin also for Windows and macOS
	$(BIN)/mypy operator/ccf_operator hack
	$(BIN)/mypy --platform win32 --cache-dir .mypy_cache/win32 $(PLUGIN_SOURCE)
	$(BIN)/mypy --platform darwin --cache-dir .mypy_cache/darwin $(PLUGIN_SOURCE)

unit: $(STAMP) ## Run the pure unit tests, without the simulation
	$(PYTEST) --numprocesses=logical --dist=worksteal tests/unit -m "not component"

component: $(STAMP) ## Run the tests in tests/unit that start processes or servers, or that read large inputs
	$(PYTEST) --numprocesses=logical --dist=worksteal tests/unit -m component

SIMULATED = tests/histories
# The slow suite repeats the random histories, which Hypothesis marks, with more examples.
SIMULATIONS_quick := not slow
SIMULATIONS_slow := hypothesis or slow

simulation: $(STAMP) ## Run fixed and random histories and all mutations. HISTORIES=n sets the random histories of each kind (default 20)
	CCF_HISTORIES=$(or $(HISTORIES),20) $(PYTEST) --numprocesses=logical --dist=worksteal $(SIMULATED) \
		-m "$(SIMULATIONS_$(SUITE))"

golden: $(STAMP) ## Regenerate the golden files that hold the product's wording. Review them with `git diff`
	$(BIN)/pytest -p support.suite.golden_files --snapshot-update tests/unit tests/histories tests/tooling

tooling: $(STAMP) ## Test the development tools: simulator, test cluster, demo, benchmarks and generators
	$(PYTEST) --numprocesses=logical --dist=worksteal tests/tooling

soak: $(STAMP) ## Simulate thousands of new random histories. HISTORIES=n sets the number of each kind (default 3000)
	CCF_SOAK=1 CCF_HISTORIES=$(or $(HISTORIES),3000) $(PYTEST) --numprocesses=logical --dist=worksteal tests/histories

fuzz: $(STAMP) ## Fuzz the parsers with random mutations (not in CI). TARGET=ledger selects one. FUZZ_SECONDS=n limits each (default 120)
	PYTHONPATH=operator:tests $(BIN)/python -m fuzz build/fuzz $(or $(FUZZ_SECONDS),120) $(TARGET)

contract: $(STAMP) ## Compare the simulator with recordings and ledgers of real CCF nodes
	$(PYTEST) --numprocesses=auto --dist=loadfile tests/contract -m "$(SELECTION)" $(SLICING)

INTEGRATION = $(PYTEST) --numprocesses=auto --dist=worksteal tests/integration

integration: $(STAMP) ## Test the operator against real API servers, one per CPU. CCF_VERSION=6.0.28 selects the simulated version
	$(INTEGRATION) -m "$(SELECTION_OR_DEFAULT)" $(SLICING)

# Keep the collection order, so that the scenarios marked `alone` run last.
SCENARIOS = $(PYTEST) --numprocesses=$(LANES) --dist=loadgroup --no-loadscope-reorder e2e

# The quick suite does not build kube-router.
e2e: export NETWORK_POLICIES ?= $(if $(filter quick,$(SUITE)),ignored,enforced)
e2e: $(STAMP) ## Run the scenarios of both suites on real kubelets. SCENARIO=word filters by name. See e2e/README.md for other variables
	$(SCENARIOS) $(if $(SCENARIO),-k "$(SCENARIO)",-m "$(SELECTION_OR_DEFAULT)" $(SLICING))

e2e-all: $(STAMP) ## Run all scenarios and integration tests on simulated CCF 6.0.28 and 7.0.34. CCF_VERSION=… selects one version
	@$(if $(CCF_IMAGE),,$(INTEGRATION) -m "not runs_ccf" --junitxml=$(RESULTS)/integration-without-ccf.xml || failed=1;) \
	for version in $(if $(CCF_IMAGE)$(CCF_VERSION),"$(CCF_VERSION)",6.0.28 7.0.34); do \
		echo "CCF $$version"; export CCF_VERSION=$$version; \
		$(SCENARIOS) --junitxml=$(RESULTS)/e2e-all$${version:+-$$version}.xml || failed=1; \
		$(if $(CCF_IMAGE),,$(INTEGRATION) -m runs_ccf --junitxml=$(RESULTS)/integration-$$version.xml || failed=1;) \
	done; exit $${failed:-0}

# The archive is checked first, because starting the cluster can take minutes. The new tag replaces `latest`, which would be pulled.
e2e-ccf: $(STAMP) ## Run the recovery, rollout, client, hang and webhook scenarios on a CCF image. CCF_ARCHIVE=FILE is from `docker save`
	$(if $(CCF_ARCHIVE),,$(error Set CCF_ARCHIVE to a file that `docker save` wrote for a CCF image))
	$(if $(filter existing,$(CLUSTER)),$(error CCF_ARCHIVE needs the local test cluster. With CLUSTER=existing, use `make e2e CCF_IMAGE=…`))
	e2e/cluster/cluster image name "$$CCF_ARCHIVE"
	e2e/cluster/cluster up
	loaded=$$(e2e/cluster/cluster image load "$$CCF_ARCHIVE") && image=$$(e2e/cluster/cluster image tag "$$loaded" ccf-archive:e2e) && \
		CCF_IMAGE=$$image $(SCENARIOS) -m ccf_release $(if $(SCENARIO),-k "$(SCENARIO)")

e2e-gitops: $(STAMP) ## Build Flux and Argo CD, and run the example repositories under them (not in CI). TOOL=flux, TOOL=argocd or TOOL=production selects journeys
	$(PYTEST) --capture=no e2e/gitops/journey.py $(if $(TOOL),-k "$(TOOL)")

bench: $(STAMP) ## Compare the recovery time of the operator, of member agents and of a script that makes no decisions. RUNS=n repeats each (default 5)
	$(BIN)/python -m e2e.bench $(if $(RUNS),--runs $(RUNS))

bench-ledger: $(STAMP) ## Compare the recovery of a long ledger with snapshots, without them, and of an empty ledger. SIZE=1GB (default 100MB) RUNS=3
	$(BIN)/python -m e2e.bench.long_ledger $(if $(SIZE),--size $(SIZE)) $(if $(RUNS),--runs $(RUNS))

bench-client-outage: $(STAMP) ## Measure what the example client sees in rollouts, drains, crashes, hangs, power cuts and with a silent webhook. RUNS=3 NETWORKS="empty in-use young" WRITES=200 RATE=50 BYTES=500 TAIL=8700 SIZE=1GB STATE=300MB EVENTS="drain majority-crash" WAIT=2m DELAY=200ms DISKS=zonal SMALL_HOSTS=1 EARLIER_OPERATOR=DIRECTORY
	$(BIN)/python -m e2e.bench.client_outage $(if $(RUNS),--runs $(RUNS)) $(if $(WAIT),--wait $(WAIT)) $(if $(EVENTS),--events $(EVENTS)) \
		$(if $(DELAY),--delay $(DELAY)) $(if $(DISKS),--disks $(DISKS)) $(if $(SMALL_HOSTS),--small-hosts) \
		$(if $(NETWORKS),--networks $(NETWORKS)) $(if $(WRITES),--writes $(WRITES)) $(if $(RATE),--rate $(RATE)) \
		$(if $(BYTES),--bytes $(BYTES)) $(if $(TAIL),--tail $(TAIL)) $(if $(SIZE),--size $(SIZE)) $(if $(STATE),--state $(STATE))

bench-reader: $(STAMP) ## Compare the ledger reader with PyPI's ccf 7 and with the checkout in EARLIER_OPERATOR. Needs no cluster
	PYTHONPATH=operator:tests $(BIN)/python -m integration.reader_speed

bench-backup: $(STAMP) ## Measure commit latency during a backup, and time a restore. SIZE=1GB RUNS=3
	$(BIN)/python -m e2e.bench.backup $(if $(SIZE),--size $(SIZE)) $(if $(RUNS),--runs $(RUNS))

bench-archive: $(STAMP) ## Measure an archive's lag and costs, and time a failover. SIZE=1GB
	$(BIN)/python -m e2e.bench.archive $(if $(SIZE),--size $(SIZE))

bench-durability: $(STAMP) ## Compare the values of spec.storage.durability, and time bursts. PARTS, BYTES and WRITES select the parts, the value size and the disk speed. Installs h2load
	$(BIN)/python -m e2e.bench.durability $(if $(PARTS),--parts $(PARTS)) $(if $(BYTES),--bytes $(BYTES)) $(if $(WRITES),--writes $(WRITES))

demo: ## Watch a network lose quorum, and member agents reopen it. Uses your kubeconfig with CLUSTER=existing, or without root or Go, and prompts first
	@$(REQUIRE_PYTHON)
	@$(PYTHON) -m e2e.demo.prerequisites
	@$(MAKE) --no-print-directory --silent $(STAMP)
	$(BIN)/python -m e2e.demo

demo-vm: prerequisites ## Run the demo on Debian with systemd and cgroup v2, in QEMU (not in CI). DEBIAN=trixie selects Debian 13. SLOWDOWN=n slows its clock
	$(PYTHON) -m e2e.vm $(if $(DEBIAN),--debian $(DEBIAN)) $(if $(SLOWDOWN),--slowdown $(SLOWDOWN))

demo-clean: $(STAMP) ## Remove what the demo created, but not the cluster. Selects the cluster as `make demo` does
	$(BIN)/python -m e2e.demo clean

cluster: ## Start the local test cluster and leave it running. KUBERNETES_VERSION=1.29 selects its version, also for tests
	e2e/cluster/cluster up

cluster-down: ## Remove the local test cluster completely
	e2e/cluster/cluster down

plugin: $(STAMP) ## Install the kubectl plugin `kubectl ccf` in .venv/bin
	@echo "export PATH=$(CURDIR)/$(BIN):\$$PATH"

release: ## Build the image (with buildah), plugin, krew manifest, both charts, install.yaml and SBOMs in build/release. OPERATOR_IMAGE=… sets install.yaml's image
	$(PYTHON) -m venv --clear build/release-tools
	build/release-tools/bin/pip install --quiet --disable-pip-version-check --require-hashes -r hack/requirements/release.lock
	build/release-tools/bin/python -m hack.release build/release

install-manifest: $(STAMP) ## Regenerate the part of install.yaml that comes from the chart (hack/install/operator.yaml)
	$(BIN)/python -m hack.install_manifest "$$(e2e/cluster/cluster binaries)/helm"

crd: $(STAMP) ## Generate the CRDs and their reference pages from the models
	$(BIN)/python -m hack.crds crds charts/ccf-operator/files
	$(BIN)/python -m hack.crd_reference docs/reference

docs: crd ## Generate the reference pages, the runbooks' output, the recovery diagram and the dashboard from the code
	$(BIN)/python -m hack.transition_diagram docs/runbooks/recovery-in-progress.md
	$(BIN)/python -m hack.kustomize_config operator/ccf_operator/cli/new_network/kustomizeconfig.yaml
	$(BIN)/python -m hack.cli_reference docs/reference/cli.md
	$(BIN)/python -m hack.conditions_page docs/reference/conditions.md
	$(BIN)/python -m hack.argocd_health examples/argocd/bootstrap/argocd-cm.yaml
	$(BIN)/python -m hack.chart_values_page docs/reference/chart-values.md
	$(BIN)/python -m hack.limits_page docs/reference/limits.md
	$(BIN)/python -m hack.metrics_page docs/reference/metrics.md
	$(BIN)/python -m hack.dashboard charts/ccf-operator/dashboard.json
	$(BIN)/python -m hack.versions_page docs/reference/versions.md
	$(BIN)/python -m hack.configuration_page docs/reference/ccf-configuration.md
	PYTHONPATH=operator:tests $(BIN)/python -m hack.status_picture docs/images/status.svg
	PYTHONPATH=operator:tests $(BIN)/python -m hack.runbook_outputs

docs-site: build/docs-tools/installed ## Build the documentation site in build/site; a broken link or anchor fails the build
	NO_MKDOCS_2_WARNING=1 build/docs-tools/bin/mkdocs build

# uv keeps the versions in an existing output file. It writes only names, versions, markers and hashes, and no index URL.
COMPILE = build/uv-tools/bin/uv pip compile --quiet --universal --generate-hashes --no-annotate --no-header \
	--no-emit-index-url --no-emit-find-links \
	$(if $(filter all,$(UPGRADE)),--upgrade,$(foreach package,$(UPGRADE),--upgrade-package='$(package)'))
LOCK = $(COMPILE) --python-version=3.15

# The image is locked first, so that nothing else limits its versions. On Linux, the plugin and the tests get the same
# ones. The overrides lift the limits that the test dependency `ccf` declares for `cryptography` and `cwt`.
# They also give the tests on an Intel Mac the plugin's older versions, which have wheels there.
lock: build/uv-tools/installed ## Regenerate the Python lock files and keep their versions. UPGRADE="name …" or UPGRADE=all upgrades packages
	$(LOCK) pyproject.toml -o requirements.lock
	awk '/^[a-z]/ { print $$1 "; sys_platform == \"linux\"" }' requirements.lock > build/image-versions.txt
	$(LOCK) plugin/pyproject.toml --constraints=build/image-versions.txt -o hack/requirements/plugin.lock
	sed -En 's/^((cbor2|cryptography|cwt)==.*) \\$$/\1/p' hack/requirements/plugin.lock > build/overrides.txt
	$(LOCK) pyproject.toml --extra=dev --constraints=build/image-versions.txt --overrides=build/overrides.txt -o requirements-dev.lock
	for source in hack/requirements/*.in; do $(LOCK) $$source -o $${source%.in}.lock || exit; done

LOCKS ?= requirements.lock hack/requirements/plugin.lock

audit: build/audit-tools/installed ## Fail if a package of the image or the plugin has a published vulnerability. LOCKS=all checks every lock file
	for lock in $(if $(filter all,$(LOCKS)),$(wildcard *.lock hack/requirements/*.lock),$(LOCKS)); do \
		echo "$$lock"; build/audit-tools/bin/pip-audit --strict --disable-pip --require-hashes --requirement "$$lock" || failed=1; \
	done; exit $${failed:-0}

build/%-tools/installed: hack/requirements/%.lock
	$(PYTHON) -m venv --clear $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check --no-compile --require-hashes -r $<
	@touch $@

clean: ## Remove the build output, the caches and the virtual environment
	rm -rf build $(VENV) .mypy_cache .pytest_cache .ruff_cache .hypothesis

$(STAMP): requirements-dev.lock pyproject.toml
	@$(REQUIRE_PYTHON)
	@echo "Installing the Python packages in $(VENV)."
	$(BIN)/python $(IS_SUPPORTED) && $(BIN)/pip --version >/dev/null 2>&1 || $(PYTHON) -m venv --clear $(VENV)
	$(BIN)/pip install --quiet --disable-pip-version-check --no-deps --require-hashes -r requirements-dev.lock
	$(BIN)/pip install --quiet --disable-pip-version-check --no-deps --no-build-isolation --editable .
	@rm -f $(VENV)/.installed-*
	@touch $@

# This comes last, so that it applies only to recipes.
ifeq ($(shell [[ $(MAKELEVEL) = 0 && $$EUID = 0 && $$OSTYPE = linux* && ! -O . ]] && echo yes),yes)
SHELL := hack/root-shell
endif
