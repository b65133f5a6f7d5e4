# The unit tests and the end-to-end tests, in groups.

.PHONY: test test-rest test-all unit e2e quick unit-race unit-plain unit-simulator unit-era unit-sweeps unit-crashes
.PHONY: thorough-sweeps e2e-stories e2e-tests race thorough thorough-simulations thorough-trees thorough-power
.PHONY: thorough-managers thorough-e2e

# Runs every group to its end and prints one summary. A group is a target; groups joined by commas
# run in turn, and the lists at the same time. A skipped test fails unless e2e/skips.txt gives a reason.
run-groups   = $(compile) ./e2e/skips && $(GO) run ./e2e/skips $(1) e2e/skips.txt
plain-groups = unit-era,unit-sweeps,unit-crashes

# Without root nothing is installed, and the tests that need root or a missing program are left out.
test: $(if $(root),,test-packages)
	@umask 022; $(call run-groups,$(if $(root),-partial)) unit-plain e2e-stories unit-simulator
	@echo "make test-all adds lint, the race detector, the sweeps, the tests of apt and dnf, and the other end-to-end tests"

# The members of the end-to-end tests would starve the tests under the race detector.
test-rest: packages
	@$(run-groups) unit-race,e2e-tests lint,$(plain-groups)

test-all:
	@$(MAKE) --no-print-directory --keep-going -j1 test test-rest

unit: packages
	@$(run-groups) unit-race unit-plain,unit-simulator,$(plain-groups)

e2e: packages
	@$(run-groups) e2e-stories,e2e-tests

# Compiling is the largest cost of a first run. It takes half the time without inlining, without debug
# information and with fewer garbage collections. The packages that compute the most keep inlining.
# Builds inside the tests inherit these flags; thorough, chaos and bench use those of a release.
inlined = std golang.org/x/crypto/... github.com/klauspost/compress/...
checks  = test test-rest unit e2e quick lint unit-race unit-plain unit-simulator unit-era unit-sweeps unit-crashes e2e-stories e2e-tests
checks += demo demo-hosts try # they compile for the tests too
$(checks): export GOFLAGS += '-gcflags=all=-dwarf=false -l' $(inlined:%=-gcflags=%=-dwarf=false)
$(checks): export GOGC = 400

# Debian 13 mounts /tmp with nosuid, which makes the kernel ignore the file capabilities that some tests set.
ifneq ($(shell findmnt --noheadings --options nosuid --mountpoint /tmp 2>/dev/null),)
$(checks) race thorough: export TMPDIR ?= /var/tmp
endif

# The default timeout of ten minutes is too short on a busy machine. lint and quick already run vet.
limit := -timeout=60m -vet=off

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

# The race detector is five times slower, so it tests only those packages of the daemon whose code or
# tests are concurrent, or have sweeps to leave out. The simulator would take as long as a third of them, and
# upgrader/agent/wiring runs the same agents concurrently. `make race` covers all packages.
concurrent = ^\s*go |\.Go\(|[/"]sync[/"]|\bchan\b|AfterFunc|synctest|httptest\.New.*Server|^//go:build .*!race
single     = /(e2e|cmd/theseus|examples|internal/kv|model|staging/pack|host/recipe|store/fsm|upgrader/simulation)(/|$$)
sources    = --include='*.go' --exclude-dir=.build --exclude-dir=testdata
tested     = $(shell grep -rlE $(sources) --exclude-dir=e2e '^func (Test|Fuzz|Example)' . | $(directories))
raced      = $(filter $(tested),$(shell grep -rlE $(sources) '$(concurrent)' . | $(directories) | grep -vE '$(single)'))

# These packages only compute, and the race detector would slow them down the most.
arithmetic = $(addprefix crypto/internal/fips140/,bigmod edwards25519/field mlkem) golang.org/x/crypto/argon2 compress/flate

# GORACE keeps each child process from sleeping a second at exit. The packages that wait the most
# start first, so that the others can use the CPUs meanwhile.
unit-race:
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=20 $(GO) test $(limit) -p 4 -race $(arithmetic:%=-gcflags='%=-dwarf=false -race=false') \
		-skip '^TestReal' -json ./upgrader/self/binary ./cluster $(raced)

# The tests that unit-plain leaves to unit-sweeps, and their packages. TestReal* start apt or dnf thousands of times.
slow      = ($(shell $(call names,!race))|TestReal.*)
with-slow = $(shell grep -rlE $(sources) --exclude-dir=e2e '^func $(slow)\b' . | $(directories))
simulator = ./upgrader/simulation
long-simulations = ^(TestStress|TestYear|TestSimulation_Sweep)

# TestCanary_RollbackTest compiles the daemon several times, so only unit-race runs it. The packages that wait the most start first.
unit-plain:
	$(GO) test $(limit) -p 4 -skip '^($(slow)|TestCanary_RollbackTest)$$' \
		-json ./upgrader/self/binary ./cluster ./upgrader $(filter-out $(simulator),$(tested))

unit-simulator:
	$(GO) test $(limit) -skip '$(long-simulations)' -json $(simulator)

unit-era:
	$(GO) test $(limit) -tags fault,era -run Conversion -json ./store/fsm

# RAPID_CHECKS is the number of random cases per property.
unit-sweeps:
	RAPID_CHECKS=25 $(GO) test $(limit) -run '^$(slow)$$' -json $(filter-out $(simulator),$(with-slow))
	$(GO) test $(limit) -run '$(long-simulations)' -json $(simulator)

unit-crashes:
	$(GO) test $(limit) -tags fault -json $(call only,fault)

thorough-sweeps:
	RAPID_CHECKS=500 $(GO) test $(limit) -tags fault -json $(call only,!race|fault)
	$(GO) test $(limit) -count=2 -run TestApply_RandomBodiesNeverFault -json ./store/fsm

# An upgrade of Theseus, an upgrade of a service, and patches of hosts.
stories = ^(TestUpgrade_NoClientErrors|TestService_UpgradeRollbackRestart|TestHosts_PatchAndMaintain)$$

e2e-stories:
	$(GO) test $(limit) -count=1 -run '$(stories)' -json ./e2e

# Four tests at a time keep two cores busy. With more, members miss their deadlines on a slow machine.
e2e-tests: packages
	$(GO) test $(limit) -timeout=2h -count=1 -parallel=4 -skip '$(stories)' -json ./e2e/...

# Not part of test-all. It includes the sweeps.
race:
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=20 $(GO) test -timeout=6h -race -tags fault,sweep $$($(GO) list ./... | grep -v /e2e)

# Not part of test-all: all end-to-end tests at full size, simulated rollouts of up to a thousand
# members, and power cuts, which need /dev/fuse.
thorough:
	@$(run-groups) lint-workflows,thorough-sweeps,thorough-simulations,thorough-trees,thorough-power,thorough-managers,thorough-e2e

thorough-simulations:
	$(GO) test $(limit) -timeout=2h -tags thorough -run 'TestStress_(LargeCluster|RollbackAtManySizes)|_ThousandHosts' \
		-json $(simulator) ./upgrader ./upgrader/rollout
	$(GO) test $(limit) -run TestEstate_Sweep -json $(simulator) -estates 1000 -every-step
	$(GO) test $(limit) -timeout=2h -run TestTeams_Sweep -json $(simulator) -teams 300
	$(GO) test $(limit) -timeout=2h -run '$(long-simulations)|TestOutage_Sweep' -json $(simulator) -every-step
	$(GO) test $(limit) -timeout=12h -run TestYear_Sweep -json $(simulator) -years 1000 -weeks 52

thorough-trees:
	$(GO) test $(limit) -tags thorough -run LargeTree -json ./staging/pack

thorough-power:
	$(GO) test $(limit) -tags thorough -run PowerCuts -json ./store

thorough-managers: packages machines
	$(GO) test $(limit) -tags thorough -count=1 -run TestDebianArchive -json ./host/apt
	$(GO) test $(limit) -timeout=2h -tags thorough -run TestReal -json ./host/installer

thorough-e2e: packages machines
	$(GO) test $(limit) -timeout=12h -tags thorough -count=1 -parallel=4 -json ./e2e/...
