# The files of a release: binaries for each architecture, deb, rpm, tar.gz, zips, SBOMs and the apt repository.

.PHONY: cross-build release draft-release publish deb rpm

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

# The shop's files are named one by one, because its tutorial leaves a signing key beside them.
shop = $(addprefix examples/shop/,README.md checkout haproxy.cfg releases shop.env shop.service shop.yaml)

# The documentation keeps its source layout in a release, so that its links work offline.
pages = $(sort $(wildcard *.md)) LICENSE docs examples/kv $(shop) api/openapi.yaml api/testdata/rules.txt $(addprefix deploy/,ansible container grafana prometheus)

# APT_KEY names one or more keys of gpg, and APT_URL is the address at which the repository will be served.
repository     = $(BIN)/apt-repository
apt-repository = APT_KEY='$(APT_KEY)' APT_URL='$(APT_URL)' VERSION='$(VERSION)' ARCHES='$(arches)' SOURCE_DATE_EPOCH=$(time) NFPM='$(NFPM)' \
	deploy/package/apt-repository

# The table of migrations gives each package those that it brings, and those that it requires.
MIGRATIONS         ?= deploy/package/migrations.txt
MIGRATION_PROGRAMS ?= ./cmd/migrations
read-migrations = awk -v version='$(VERSION)' $(1) -f deploy/package/migrations.awk '$(MIGRATIONS)'
brought         = $(shell $(call read-migrations,-v names=1))
manifest        = $(BIN)/manifest.yaml
platform-flags  = --bin $(system)/$(1)=$(call binaries,$(1)) $(if $(brought),--migrations $(system)/$(1)=$(call binaries,$(1))/migrations)

publish:
ifneq ($(APT_KEY)$(APT_URL),)
	@$(apt-repository) check
endif
	$(call read-migrations) >$(manifest)
	$(foreach arch,$(arches),$(foreach migration,$(brought),$(call migration-program,$(migration),$(arch))))
	rm -rf $(published) $(repository)
	mkdir $(published)
	$(foreach arch,$(arches),$(call package,deb,$(arch))$(call package,rpm,$(arch))$(call tarball,$(arch)))
	$(BIN)/theseus package build --version $(VERSION) --manifest $(manifest) $(foreach arch,$(arches),$(call platform-flags,$(arch))) \
		--installers $(published) $(KEY:%=--key '%') -o $(published)/theseus-$(VERSION).zip
	$(foreach arch,$(arches),$(call platform-zip,$(arch)))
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

define migration-program
GOARCH=$(2) $(GO) build -ldflags '-s -w' -o $(call binaries,$(2))/migrations/$(1) $(MIGRATION_PROGRAMS)/$(1)

endef

# The package for a cluster of one platform.
define platform-zip
$(BIN)/theseus package build --version $(VERSION) --manifest $(manifest) $(call platform-flags,$(1)) --compress \
	--installers $(published) $(KEY:%=--key '%') -o $(published)/$(call name,theseus,$(1)).zip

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
