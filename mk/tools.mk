# Chaos, fuzzers, mutants, screenshots, benchmarks and linters.

.PHONY: chaos fuzz mutants screenshots bench bench-scale lint lint-workflows vulncheck

# Download the modules first: chaos has no network inside its namespaces.
chaos: packages
	$(GO) mod download
	$(GO) run ./e2e/chaos $(SEED:%=-seed %) $(RUN:%=-run %) $(RUNS:%=-runs %) $(DURATION:%=-duration %) $(ONLY:%=-only %) $(SKIP:%=-skip %)

# Not part of test-all, which runs only the seeds and earlier findings. A new finding is written to the
# package's testdata/fuzz; commit it with the fix. Without -fuzzminimizetime, Go spends a minute
# minimizing each new input, which for large inputs is nearly all of the time.
TIME ?= 1m
fuzz:
	@bad=0; for at in $$(grep -rhoE --include='*_test.go' --exclude-dir=.build -H '^func Fuzz[A-Za-z0-9_]*' . | sed 's/func //' | grep '$(ONLY)'); do \
		echo "$${at#*:} of $$(dirname $$at)"; \
		$(GO) test -run '^$$' -fuzz "^$${at#*:}$$" -fuzztime $(TIME) -fuzzminimizetime 20x $$(dirname $$at) || bad=1; \
	done; exit $$bad

# Not part of test-all. SURVIVORS=1 skips the mutants that an earlier run killed.
mutants:
	$(GO) run ./e2e/internal/mutants -only '$(ONLY)' $(SURVIVORS:%=-survivors=%) $(WORKERS:%=-workers %)

DIR ?= .build/screenshots
screenshots: packages
	$(GO) run ./e2e/screenshots $(DIR)

bench: packages
	@command -v ansible-playbook >/dev/null || $(call install,ansible-core)
	$(GO) run ./e2e/bench

# Not part of bench, because it is slow.
bench-scale: packages
	@command -v ansible-playbook >/dev/null || $(call install,ansible-core)
	$(GO) run ./e2e/bench observers estate patroni resting package files services year

# The packages that have files for builds with these tags.
tagged = grep -rlE --include='*.go' --exclude-dir=.build '^//go:build .*(era|fault|thorough)' . | $(directories)

APIDIFF ?= $(GO) run golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f
lint:
	@files=$$(gofmt -l $$(find . -name '*.go' -not -path './.build/*')); test -z "$$files" || { echo "not gofmt-ed: $$files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags era,fault,thorough $$($(tagged))
	$(STATICCHECK) -tags thorough ./...
	$(GO) run ./e2e/released/apicheck $(APIDIFF)

# No other target depends on this one: its result changes with the database, and with the machine's release of Go.
GOVULNCHECK ?= $(GO) run golang.org/x/vuln/cmd/govulncheck@v1.10.0
vulncheck:
	$(GOVULNCHECK) $(VULNDB:%=-db %) ./cmd/...

ACTIONLINT ?= $(or $(shell command -v actionlint),.build/actionlint/bin/actionlint)
lint-workflows: $(filter .build/%,$(ACTIONLINT))
	$(ACTIONLINT) .github/workflows/*.yml

.build/actionlint/bin/actionlint:
	micromamba create -y -q -p $(CURDIR)/.build/actionlint -c conda-forge actionlint
