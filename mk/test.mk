# The unit tests and the end-to-end tests, in groups.

.PHONY: test test-rest test-all quick unit-race unit-plain unit-simulator unit-era unit-sweeps unit-crashes e2e-stories e2e-tests race

# Runs every group to its end and prints one summary. A group is a target; groups joined by commas
# run in turn, and the lists at the same time. A skipped test fails unless e2e/skips.txt gives a reason.
run-groups   = $(compile) ./e2e/skips && $(GO) run ./e2e/skips $(1) e2e/skips.txt

# These are compiled first, because go commands that run at the same time would each compile them.
shared-packages = ./cmd/theseusd ./cmd/theseus ./e2e/lab

# Runs the groups of the first argument, and then those of the second with nothing beside them. End-to-end tests need
# that: beside other work their clients starve, and their members hold elections.
run-apart = $(call run-groups,$(3)) $(1); first=$$?; $(call run-groups,$(3)) $(2) && exit $$first

# Without root nothing is installed, and the tests that need root or a missing program are left out.
# With STRICT=1 the packages in `raced` run under the race detector instead, and the simulator judges every command.
test: $(if $(root),,test-packages)
	@$(compile) $(shared-packages)
	@umask 022; $(call run-apart,unit-plain unit-simulator$(if $(STRICT),$(comma)unit-race),e2e-stories,$(if $(root),-partial))
	@echo "make test-all adds lint, the sweeps, and the other end-to-end tests"

test-rest: packages
	@$(call run-apart,lint$(comma)unit-crashes$(comma)unit-era unit-sweeps,e2e-tests)

test-all:
	@$(MAKE) --no-print-directory --keep-going -j1 test test-rest STRICT=1

# Compiling is the largest cost of a first run. It takes half the time without inlining, without debug
# information and with fewer garbage collections. The packages that compute the most keep inlining.
# Builds inside the tests inherit these flags; thorough, chaos and bench use those of a release.
inlined = std golang.org/x/crypto/... github.com/klauspost/compress/...
checks  = test test-rest quick lint unit-race unit-plain unit-simulator unit-era unit-sweeps unit-crashes e2e-stories e2e-tests
checks += demo demo-hosts try # they compile for the tests too
$(checks): export GOFLAGS += '-gcflags=all=-dwarf=false -l' $(inlined:%=-gcflags=%=-dwarf=false)
$(checks): export GOGC = 400

# Debian 13 mounts /tmp with nosuid, which makes the kernel ignore the file capabilities that some tests set.
ifneq ($(shell findmnt --noheadings --options nosuid --mountpoint /tmp 2>/dev/null),)
$(checks) race thorough: export TMPDIR ?= /var/tmp
endif

# The default timeout of ten minutes is too short on a busy machine. lint and quick already run vet.
limit := -timeout=60m -vet=off
unit   = $(limit) -exec '$(CURDIR)/mk/run-unit-test'

# Test results are cached, so unchanged packages are not tested again.
quick:
	$(GO) build ./...
	$(GO) vet ./...
	$(GO) test $(limit) -short $$($(GO) list ./... | grep -v /e2e)

# Tests that are too slow for the race detector, or need a build with crash points, are in their
# own files and run without it; see CONTRIBUTING.md. The argument is the files' build constraint.
apart = grep -rlE --include='*_test.go' --exclude-dir=.build '^//go:build ($(1))' .
names = $(apart) | xargs sed -n 's/^func \(Test[A-Za-z0-9_]*\)(t .*/\1/p' | paste -sd '|'
only  = -run "^($$($(names)))$$" $$($(apart) | $(directories))
directories = sed 's,/[^/]*$$,,' | sort -u

sources = --include='*.go' --exclude-dir=.build --exclude-dir=testdata
tested  = $(shell grep -rlE $(sources) --exclude-dir=e2e '^func (Test|Fuzz|Example)' . | $(directories))

# The race detector takes two to five times the CPU, and compiles everything again. So unit-race has the packages that
# replicate and store the log, and make thorough has all others.
raced = $(filter ./cluster% ./store ./store/blob ./store/boltfile ./store/logtail ./store/raftlog ./internal/graceful,$(tested))

# These packages only compute, and the race detector would slow them down the most.
arithmetic = $(addprefix crypto/internal/fips140/,bigmod edwards25519/field mlkem) golang.org/x/crypto/argon2 compress/flate

# These packages start first, so that the others can use the CPUs while they wait.
longest = ./upgrader/self/binary ./cluster ./upgrader/agent/wiring ./upgrader

# GORACE keeps each child process from sleeping a second at exit.
race-test = CGO_ENABLED=1 GORACE=atexit_sleep_ms=20 $(GO) test $(unit) -p 4 -race $(arithmetic:%=-gcflags='%=-dwarf=false -race=false')

unit-race:
	$(race-test) -json $(filter $(raced),$(longest)) $(raced)

# The tests that unit-plain leaves to unit-sweeps, and their packages. TestCanary_RollbackTest links the daemon for each of its cases.
slow      = ($(shell $(call names,!race))|TestCanary_RollbackTest)
with-slow = $(shell grep -rlE $(sources) --exclude-dir=e2e '^func $(slow)\b' . | $(directories))
simulator = ./upgrader/simulation
long-simulations = ^TestStress|^TestYear|_Sweep$$

# Only make thorough runs these. They start apt or dnf thousands of times, or simulate up to a thousand members.
real-managers  = ^TestReal
large-clusters = ^TestStress_(LargeCluster|.*AtManySizes)

unit-plain:
	$(GO) test $(unit) -p 4 -skip '^$(slow)$$|$(real-managers)' \
		-json $(filter-out $(simulator) $(if $(STRICT),$(raced)),$(longest) $(tested))

unit-simulator:
	$(GO) test $(unit) -skip '$(long-simulations)' -json $(simulator) $(if $(STRICT),-every-step)

unit-era:
	$(GO) test $(unit) -tags fault,era -run Conversion -json ./store/fsm

# RAPID_CHECKS is the number of random cases per property.
unit-sweeps:
	RAPID_CHECKS=25 $(GO) test $(unit) -run '^$(slow)$$' -json $(filter-out $(simulator),$(with-slow))
	$(GO) test $(unit) -run '$(long-simulations)' -skip '$(large-clusters)' -json $(simulator)

unit-crashes:
	$(GO) test $(unit) -tags fault -json $(call only,fault)

# An upgrade of Theseus, and an upgrade of a service.
stories = ^(TestUpgrade_NoClientErrors|TestService_UpgradeRollbackRestart)$$

e2e-stories:
	$(GO) test $(limit) -count=1 -run '$(stories)' -json ./e2e

# The variants of the programs are compiled first, so that no cluster idles meanwhile. Four tests at a time keep two cores
# busy. With more, members miss their deadlines on a slow machine.
e2e-tests: packages
	@$(compile) -tags fault ./cmd/theseusd ./cmd/theseus
	@$(compile) -tags fault,era ./cmd/theseusd ./cmd/theseus
	$(GO) test $(limit) -timeout=2h -count=1 -parallel=4 -skip '$(stories)' -json ./e2e/...

# Not part of test-all. It includes the sweeps.
race:
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=20 $(GO) test -timeout=6h -race -tags fault,sweep $$($(GO) list ./... | grep -v /e2e)
