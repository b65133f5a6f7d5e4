# make demo         under load, three members revert a bad version of the example service, upgrade it, and upgrade themselves; KEEP=1 leaves them running
# make demo-hosts   as root on Debian 12 or 13: two etcd clusters are patched and rebooted, and a bad update is undone; KEEP=1 leaves them running
# make try          `theseus demo`: three members and the example service, each with a bad and a good package, to try in the browser
# make test         unit tests, the simulator, and one end-to-end story for each job; without root it names what it leaves out
# make test-all     make test, then make test-rest: lint, the race detector, sweeps and the other end-to-end tests; needs root
# make quick        build, vet and the fast tests; run it after every change
# make race         unit tests and sweeps with the race detector; takes hours
# make thorough     end-to-end tests at full size; takes hours, and downloads from Debian and, with micromamba, conda-forge
# make release      VERSION=x.y.z [KEY=file] [BIN=dir] [ARCHES=amd64] [SBOM=]: both binaries, and the published files in BIN/release
#                   With APT_KEY=fingerprint APT_URL=url, also a signed apt repository in BIN/apt-repository
# make deb, rpm     VERSION=x.y.z [BIN=dir] [ARCHES=arm64]: a Debian or RPM package in BIN/release
# make build        VERSION=x.y.z BIN=dir [FAULT=kind] [TAGS=a,b]: theseusd and theseus
# make screenshots  [DIR=.build/screenshots]: pictures of the dashboard's main states, from real members
# make chaos        [SEED=n [RUN=n]] [RUNS=n] [DURATION=5m] [ONLY=kind] [SKIP=kind]: upgrades, restarts, patches and reboots under injected faults
# make fuzz         [TIME=1m] [ONLY=FuzzTar]: each fuzzer in turn
# make mutants      [ONLY=regexp of paths] [SURVIVORS=1] [WORKERS=n]: changes one operator at a time, and checks that a test fails
# make bench        benchmarks, each beside a baseline from the same run
# make bench-scale  how costs grow with the number of members, and a patch of 24 hosts beside playbooks
# make lint         gofmt, vet, staticcheck, and apidiff against the oldest and the newest release
# make lint-workflows  actionlint on .github/workflows; without actionlint, micromamba gets it from conda-forge
# make patch-machine   DISPOSABLE=1 [IMAGE=name]: as root, Theseus installs the real updates of this machine, or of a container of podman
# make draft-release   VERSION=x.y.z: an unsigned release, as a draft on GitHub for the tag vx.y.z; needs gh

VERSION ?= 0.0.0-dev
BIN     ?= .build/bin
FAULT   ?=
TAGS    ?=

GO          ?= go
# All builds use the same flags, so tests and binaries share the build cache. Only the race
# detector needs cgo.
export GOFLAGS := $(GOFLAGS) -trimpath
export CGO_ENABLED := 0
STATICCHECK ?= $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2
faults      := exit exit-early segv panic hang-early hang-late badstate badreplay oneway shadow schema
seams       := clock-ahead poison # builds that upgrade successfully, for tests of other failures

root    := $(shell test "$$(id -u)" = 0 || echo sudo -n)
comma   := ,
empty   :=
space   := $(empty) $(empty)
tags    := $(subst $(space),$(comma),$(strip $(subst $(comma), ,$(TAGS)) $(if $(FAULT),fault)))

# Each binary carries a version stamp that can be read without running it (internal/member/buildstamp).
# Faulty builds are compiled once, and the linker selects the fault. e2e/lab links a placeholder and overwrites it.
ldflags  = -ldflags './cmd/$(1)=-s -w -X main.versionStamp=theseus-version:$(1)=$(VERSION);$(FAULT:%= -X github.com/theseusd/theseus/internal/testrig/fault.kind=%)'

.PHONY: build release publish deb rpm demo demo-hosts try screenshots test quick unit race e2e thorough chaos fuzz bench bench-scale lint clean packages machines
.PHONY: cross-build draft-release lint-workflows patch-machine
.PHONY: test-all test-rest test-packages unit-simulator e2e-stories thorough-managers
.PHONY: unit-race unit-plain unit-era unit-sweeps unit-crashes e2e-tests thorough-api thorough-sweeps thorough-simulations thorough-trees thorough-power thorough-e2e

build:
ifneq ($(FAULT),)
ifeq ($(filter $(FAULT),$(faults) $(seams) theseus-fault-placeholder),)
	$(error FAULT=$(FAULT): there is no such fault; the kinds are: $(faults) $(seams))
endif
endif
	@mkdir -p $(BIN)
	$(GO) build -tags '$(tags)' $(call ldflags,theseusd) $(call ldflags,theseus) -o $(BIN)/ ./cmd/theseusd ./cmd/theseus

# ARCHES are Go's names. The default is this machine's architecture; a release adds amd64 and arm64. This machine's
# binaries are always in BIN, because they write the manual pages and the signatures.
native   = $(shell $(GO) env GOARCH)
system   = $(shell $(GO) env GOOS)
arches   = $(sort $(or $(ARCHES),$(native)))
binaries = $(BIN)$(if $(filter-out $(native),$(1)),/$(system)-$(1))

cross-build: build
	@$(foreach arch,$(filter-out $(native),$(arches)),GOARCH=$(arch) $(MAKE) --no-print-directory build BIN=$(call binaries,$(arch)) &&) true

release: ARCHES ?= $(native) amd64 arm64
release: cross-build
	@$(MAKE) --no-print-directory publish ARCHES='$(arches)'

draft-release: release
	gh release create 'v$(VERSION)' --draft --verify-tag --title 'Theseus $(VERSION)' --notes 'See CHANGELOG.md.' $(published)/*

# The published files, made from the binaries in BIN and signed with KEY. They are reproducible:
# every file has the commit's timestamp.
KEY      ?=
published = $(BIN)/release
name      = $(1)-$(VERSION)-$(system)-$(2)
time      = $(or $(SOURCE_DATE_EPOCH),$(shell git log -1 --format=%ct 2>/dev/null || echo 0))

# The documentation keeps its source layout in a release, so that its links work offline.
pages = $(sort $(wildcard *.md)) LICENSE docs examples/kv api/openapi.yaml api/testdata/rules.txt $(addprefix deploy/,ansible container grafana prometheus)

# APT_KEY names one or more keys of gpg, and APT_URL is the address at which the repository will be served.
repository     = $(BIN)/apt-repository
apt-repository = APT_KEY='$(APT_KEY)' APT_URL='$(APT_URL)' VERSION='$(VERSION)' ARCHES='$(arches)' SOURCE_DATE_EPOCH=$(time) NFPM='$(NFPM)' \
	deploy/package/apt-repository

publish:
ifneq ($(APT_KEY)$(APT_URL),)
	@$(apt-repository) check
endif
	rm -rf $(published) $(repository)
	mkdir $(published)
	$(foreach arch,$(arches),$(call package,deb,$(arch))$(call package,rpm,$(arch))$(call tarball,$(arch)))
	$(BIN)/theseus package build --version $(VERSION) $(foreach arch,$(arches),--bin $(system)/$(arch)=$(call binaries,$(arch))) \
		--installers $(published) $(KEY:%=--key '%') -o $(published)/theseus-$(VERSION).zip
	$(if $(SBOM),$(foreach arch,$(arches),$(call sbom,theseus,$(arch))$(call sbom,theseusd,$(arch))),@echo "no SBOM is written: SBOM is empty")
ifneq ($(APT_KEY),)
	@$(apt-repository) write $(published) $(repository)
else
	@echo "no apt repository is written: APT_KEY=FINGERPRINT APT_URL=URL writes and signs one"
endif
	cd $(published) && LC_ALL=C && sha256sum * >SHA256SUMS
ifneq ($(KEY),)
	$(BIN)/theseus package release sign $(published)/SHA256SUMS --key '$(KEY)'
else
	@echo "$(published) is not signed: KEY=FILE signs it"
endif

deb rpm: cross-build
	mkdir -p $(published)
	$(foreach arch,$(arches),$(call package,$@,$(arch)))

# Each of the following recipes ends with an empty line, so that foreach can join them.
define tarball
tar --create --use-compress-program='gzip -n' --file=$(published)/$(call name,theseus,$(1)).tar.gz \
	--format=gnu --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX --mtime=@$(time) --transform='s,^,$(call name,theseus,$(1))/,' \
	-C $(call binaries,$(1)) theseus theseusd -C $(CURDIR) $(pages)

endef

# The tool reads the modules from the binary. SBOM= leaves the SBOMs out.
SBOM ?= $(GO) run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
define sbom
$(SBOM) bin -json -std -noserial -notimestamp -version v$(VERSION) -output $(published)/$(call name,$(1),$(2)).cdx.json $(call binaries,$(2))/$(1)

endef

# nfpm is not in go.mod, because it would add a hundred modules.
NFPM ?= $(GO) run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
made  = $(call binaries,$(2))/packaged
units = $(if $(filter deb,$(1)),/lib,/usr/lib)/systemd/system
define package
rm -rf $(made)
mkdir $(made)
$(BIN)/theseus man $(made)/man
$(BIN)/theseusd man $(made)/man
$(foreach shell,bash fish zsh,$(BIN)/theseus completion $(shell) >$(made)/$(shell) &&) cp CHANGELOG.md $(made)/changelog
printf 'theseus (1:%s-1) stable; urgency=medium\n\n  * changelog.gz has what is new.\n\n -- %s  %s\n' '$(subst -,~,$(VERSION))' \
	"$$(sed -n 's/^maintainer: //p' deploy/package/nfpm.yaml)" "$$(LC_ALL=C date -Rud @$(time))" >$(made)/changelog.Debian
gzip -9n $(made)/man/* $(made)/changelog*
VERSION='$(VERSION)' ARCH=$(2) BIN='$(call binaries,$(2))' UNITS=$(units) SOURCE_DATE_EPOCH=$(time) $(NFPM) package --config deploy/package/nfpm.yaml --packager $(1) --target $(published)/
rm -r $(made)

endef

demo:
	$(GO) run ./e2e/demo

# The hosts get their packages through this machine's apt, whose lists must be fresh.
demo-hosts:
	@test -z '$(root)' || { echo 'make demo-hosts boots containers, which needs root: sudo env "PATH=$$PATH" make demo-hosts'; exit 1; }
	@grep -qsxE 'VERSION_CODENAME=(bookworm|trixie)' /etc/os-release || \
		{ echo 'make demo-hosts needs the apt of Debian 12 or 13; make demo runs on any Linux'; exit 1; }
	@apt-get update -qq
	@$(call provide,ip=iproute2 mmdebstrap)
	$(GO) build -o .build/demo-hosts ./e2e/demo/hosts
	.build/demo-hosts

# Theseus and the updates stay installed. A container is removed afterwards, so IMAGE needs no DISPOSABLE.
patch-machine:
	@test -n '$(IMAGE)' || test '$(DISPOSABLE)' = 1 || { echo 'make patch-machine installs Theseus and all updates here: DISPOSABLE=1 allows it'; exit 1; }
	@test -z '$(root)' || { echo 'make patch-machine needs root: sudo env "PATH=$$PATH" make patch-machine'; exit 1; }
	rm -rf .build/patch-machine
	@$(MAKE) --no-print-directory deb rpm VERSION=1.0.0 BIN=.build/patch-machine
	e2e/machine/$(if $(IMAGE),patch-container '$(IMAGE)',patch) .build/patch-machine/release

try:
	@$(MAKE) --no-print-directory build VERSION=1.0.0 BIN=.build/try
	.build/try/theseus demo

# Runs every group to its end and prints one summary. A group is a target; groups joined by commas
# run in turn, and the lists at the same time. A skipped test fails unless e2e/skips.txt gives a reason.
run-groups   = $(GO) run ./e2e/skips $(1) e2e/skips.txt
plain-groups = unit-era,unit-sweeps,unit-crashes

# Without root nothing is installed, and the tests that need root or a missing program are left out.
test: $(if $(root),,test-packages)
	@umask 022; $(call run-groups,$(if $(root),-partial)) unit-plain,unit-simulator e2e-stories
	@echo "make test-all adds lint, the race detector, the sweeps and the other end-to-end tests"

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
# tests are concurrent, or have sweeps to leave out. `make race` covers all packages.
concurrent = ^\s*go |\.Go\(|[/"]sync[/"]|\bchan\b|AfterFunc|synctest|httptest\.New.*Server|^//go:build .*!race
single     = /(e2e|cmd/theseus|examples|internal/service/kv|model|service/pack|service/recipes)(/|$$)
sources    = --include='*.go' --exclude-dir=.build --exclude-dir=testdata
tested     = $(shell grep -rlE $(sources) --exclude-dir=e2e '^func (Test|Fuzz|Example)' . | $(directories))
raced      = $(filter $(tested),$(shell grep -rlE $(sources) '$(concurrent)' . | $(directories) | grep -vE '$(single)'))

# These packages only compute, and the race detector would slow them down the most.
arithmetic = $(addprefix crypto/internal/fips140/,bigmod edwards25519/field mlkem) golang.org/x/crypto/argon2 compress/flate

# GORACE keeps each child process from sleeping a second at exit. The packages that wait the most
# start first, so that the others can use the CPUs meanwhile.
unit-race:
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=20 $(GO) test $(limit) -p 4 -race $(arithmetic:%=-gcflags='%=-dwarf=false -race=false') \
		-skip '^TestReal(Apt|Dnf)' -json ./upgrader/binary ./cluster $(raced)

# The tests that unit-plain leaves to unit-sweeps, and their packages.
slow      = ($(shell $(call names,!race))|TestRealDnf.*)
with-slow = $(shell grep -rlE $(sources) --exclude-dir=e2e '^func $(slow)\b' . | $(directories))
simulator = ./upgrader/internal/simulation
long-simulations = ^(TestStress|TestYear_Stories)

# TestCanary_RollbackTest compiles the daemon several times, so only unit-race runs it.
unit-plain:
	$(GO) test $(limit) -p 4 -skip '^($(slow)|TestCanary_RollbackTest)$$' \
		-json ./upgrader/binary ./cluster ./upgrader $(filter-out $(simulator),$(tested))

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
	@$(run-groups) lint-workflows,thorough-api,thorough-sweeps,thorough-simulations,thorough-trees,thorough-power,thorough-managers,thorough-e2e

thorough-api:
	$(GO) run ./e2e/released/apicheck -all $(APIDIFF)

thorough-simulations:
	$(GO) test $(limit) -timeout=2h -tags thorough -run 'TestStress_(LargeCluster|RollbackAtManySizes)|_ThousandHosts' \
		-json $(simulator) ./upgrader ./upgrader/rollout
	$(GO) test $(limit) -run TestEstate_Sweep -json $(simulator) -estates 1000
	$(GO) test $(limit) -timeout=12h -run TestYear_Sweep -json $(simulator) -years 1000 -weeks 52

thorough-trees:
	$(GO) test $(limit) -tags thorough -run LargeTree -json ./internal/service/pack

thorough-power:
	$(GO) test $(limit) -tags thorough -run PowerCuts -json ./store

thorough-managers: packages machines
	$(GO) test $(limit) -tags thorough -count=1 -run TestDebianArchive -json ./internal/host/apt
	$(GO) test $(limit) -timeout=2h -tags thorough -run TestReal -json ./internal/host/installer

thorough-e2e: packages machines
	$(GO) test $(limit) -timeout=12h -tags thorough -count=1 -parallel=4 -json ./e2e/...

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
.PHONY: mutants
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
	$(GO) run ./e2e/bench scale fleet estate stock list patroni resting

# The packages that have files for builds with these tags.
tagged = grep -rlE --include='*.go' --exclude-dir=.build '^//go:build .*(era|fault|thorough)' . | $(directories)

APIDIFF ?= $(GO) run golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f
lint:
	@files=$$(gofmt -l $$(find . -name '*.go' -not -path './.build/*')); test -z "$$files" || { echo "not gofmt-ed: $$files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags era,fault,thorough $$($(tagged))
	$(STATICCHECK) ./...
	$(GO) run ./e2e/released/apicheck $(APIDIFF)

ACTIONLINT ?= $(or $(shell command -v actionlint),.build/actionlint/bin/actionlint)
lint-workflows: $(filter .build/%,$(ACTIONLINT))
	$(ACTIONLINT) .github/workflows/*.yml

.build/actionlint/bin/actionlint:
	micromamba create -y -q -p $(CURDIR)/.build/actionlint -c conda-forge actionlint

# Programs that the tests need, installed if missing: first those of make test, then the others.
test-packages:
	@$(call provide,getcap=libcap2-bin setcap=libcap2-bin curl ip=iproute2 /lib/systemd/systemd=systemd mmdebstrap ssh=openssh-client \
		chattr=e2fsprogs)

packages: test-packages
	@$(call provide,minisign openssl chromium etcdctl=etcd-client redis-check-rdb=redis-tools \
		dnf createrepo_c=createrepo-c rpmbuild=rpm gpg=gnupg)
	@test -e /usr/lib/python3/dist-packages/dnf-plugins/versionlock.py || $(call install,dnf-plugins-core)
	@command -v promtool >/dev/null || $(call extract,prometheus,usr/bin/promtool)
	@command -v nginx >/dev/null || $(call extract,nginx,usr/sbin/nginx)
	@command -v etcd >/dev/null || $(call extract,etcd-server,usr/bin/etcd)
	@test -d $(postgresql) || { $(call install,--no-upgrade postgresql-client-15 libxml2) && $(call unpack,postgresql-15,$(root) cp -R . $(postgresql)); }

# Programs that only make thorough needs.
machines:
	@$(call provide,runsv=runit lintian rpm podman crun ansible-playbook=ansible-core unzip \
		qemu-system-x86_64=qemu-system-x86 qemu-img=qemu-utils sfdisk=fdisk mke2fs=e2fsprogs dpkg-parsechangelog=dpkg-dev \
		apt-ftparchive=apt-utils qemu-aarch64=qemu-user)
	@test -e /usr/share/OVMF/OVMF_VARS_4M.ms.fd || $(call install,ovmf)

install = { $(root) apt-get update -qq && $(root) apt-get install -y -qq --no-install-recommends $(1); }
# provide takes PROGRAM or PROGRAM=PACKAGE, and installs the missing ones together, because each call of apt takes seconds.
provide = missing=$$(for p in $(1); do command -v $${p%=*} >/dev/null || echo $${p\#*=}; done); test -z "$$missing" || $(call install,$$missing)
# For packages whose installation would start a server: unpack runs a command among the files of one, and extract takes one program.
unpack  = { $(root) apt-get update -qq && at=$$(mktemp -d) && (cd $$at && apt-get download -qq -o APT::Sandbox::User=root $(1) && dpkg-deb --extract $(1)_*.deb files && \
	cd files && $(2)); bad=$$?; rm -rf "$$at"; exit $$bad; }
extract = $(call unpack,$(1),$(root) install $(2) /usr/local/bin/)
postgresql = /usr/local/lib/postgresql-15

clean:
	rm -rf .build
