# Demonstrations, and a real patch of a disposable machine.

.PHONY: demo demo-hosts patch-machine try

demo:
	@$(compile) ./e2e/demo ./cmd/theseusd ./cmd/theseus ./examples/kv
	@$(GO) run ./e2e/demo

# The hosts get their packages through this machine's apt, whose lists must be fresh.
demo-hosts:
	@test -z '$(root)' || { echo 'make demo-hosts boots containers, which needs root: sudo env "PATH=$$PATH" make demo-hosts'; exit 1; }
	@grep -qsxE 'VERSION_CODENAME=(bookworm|trixie)' /etc/os-release || \
		{ echo 'make demo-hosts needs the apt of Debian 12 or 13; make demo runs on any Linux'; exit 1; }
	@apt-get update -qq
	@$(call provide,ip=iproute2 mmdebstrap)
	@$(compile) ./e2e/demo/hosts ./cmd/theseusd ./cmd/theseus
	$(GO) build -o .build/demo-hosts ./e2e/demo/hosts
	.build/demo-hosts

# Theseus and the updates stay installed. A container is removed afterwards, so IMAGE needs no DISPOSABLE.
patch-machine:
	@test -n '$(IMAGE)' || test '$(DISPOSABLE)' = 1 || { echo 'make patch-machine installs Theseus and all updates here: DISPOSABLE=1 allows it'; exit 1; }
	@test -z '$(root)' || { echo 'make patch-machine needs root: sudo env "PATH=$$PATH" make patch-machine'; exit 1; }
	rm -rf .build/patch-machine
	@$(MAKE) --no-print-directory deb rpm VERSION=1.0.0 BIN=.build/patch-machine
	e2e/machine/$(if $(IMAGE),patch-container '$(IMAGE)',patch) .build/patch-machine/release
	$(if $(IMAGE),,e2e/machine/undo)

try:
	@$(compile) ./cmd/theseusd ./cmd/theseus
	@$(MAKE) --no-print-directory build VERSION=1.0.0 BIN=.build/try
	.build/try/theseus demo
