# make demo         under load, three members revert a bad version of the example service, upgrade it, and upgrade themselves; KEEP=1 leaves them running
# make demo-hosts   as root on Debian 12 or 13: two etcd clusters are patched and rebooted, and a bad update is undone; KEEP=1 leaves them running
# make try          `theseus demo`: three members and the example service, each with a bad and a good package, to try with curl or in the browser
# make test         [STRICT=1]: unit tests, the simulator, and an upgrade of Theseus and of a service; without root it names what it leaves out
# make test-all     make test STRICT=1, then make test-rest: lint, sweeps, and end-to-end tests of the main features; needs root
# make quick        build, vet and the fast tests; run it after every change
# make race         unit tests and sweeps with the race detector; takes hours
# make thorough     [PART=n]: all tests at full size, or one part of them; downloads from Debian and, with micromamba, conda-forge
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
# make lint         gofmt, vet, staticcheck, and apidiff against the newest release
# make lint-workflows  actionlint on .github/workflows; without actionlint, micromamba gets it from conda-forge
# make vulncheck       [VULNDB=url]: govulncheck on both programs; no other target runs it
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

compile  = mk/compile $(GO)
root    := $(shell test "$$(id -u)" = 0 || echo sudo -n)
comma   := ,
empty   :=
space   := $(empty) $(empty)
tags    := $(subst $(space),$(comma),$(strip $(subst $(comma), ,$(TAGS)) $(if $(FAULT),fault)))

# Each binary carries a version stamp that can be read without running it (model/release).
# Faulty builds are compiled once, and the linker selects the fault. e2e/lab links a placeholder and overwrites it.
ldflags  = -ldflags './cmd/$(1)=-s -w -X main.versionStamp=theseus-version:$(1)=$(VERSION);$(FAULT:%= -X github.com/theseusd/theseus/internal/testrig/fault.kind=%)'

.PHONY: build clean

build:
ifneq ($(FAULT),)
ifeq ($(filter $(FAULT),$(faults) $(seams) theseus-fault-placeholder),)
	$(error FAULT=$(FAULT): there is no such fault; the kinds are: $(faults) $(seams))
endif
endif
	@mkdir -p $(BIN)
	$(GO) build -tags '$(tags)' $(call ldflags,theseusd) $(call ldflags,theseus) -o $(BIN)/ ./cmd/theseusd ./cmd/theseus

clean:
	rm -rf .build

include mk/release.mk mk/demo.mk mk/test.mk mk/thorough.mk mk/tools.mk mk/programs.mk
