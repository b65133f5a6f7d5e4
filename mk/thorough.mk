# The tests at full size, in parts that should each take less than 25 minutes on two cores. They are compiled like a release.

.PHONY: thorough thorough-names thorough-e2e thorough-sweeps thorough-trees thorough-power thorough-archive thorough-managers
.PHONY: thorough-sizes thorough-estates thorough-teams thorough-steps thorough-years-a thorough-years-b thorough-race thorough-pages

# These parts are groups, as in test.mk.
groups-1 = lint-workflows,thorough-sweeps thorough-trees,thorough-power,thorough-archive,thorough-pages
groups-2 = thorough-managers
groups-3 = thorough-sizes thorough-steps
groups-4 = thorough-estates thorough-teams
groups-5 = thorough-years-a thorough-years-b
groups-6 = thorough-race

# The other parts are the tests of the package e2e. A word is the beginning of the name of a file, or of a test without "Test".
# TestParts_CoverEveryTest requires that each test is in exactly one part.
e2e-7  = self_[ab] self_ca self_cr self_[d-f]
e2e-8  = self_chaos
e2e-9  = self_[h-p]
e2e-10 = self_r self_s[c-e] self_si
e2e-11 = self_s[t-y] self_[t-w] docs_ suite_
e2e-12 = cluster_[a-c] cluster_[e-t] compat_
e2e-13 = cluster_d
e2e-14 = install_[a-p]
e2e-15 = install_r
e2e-16 = service_outage_test service_outage_thorough
e2e-17 = service_outage_crash
e2e-18 = service_outage_units service_outage_writers
e2e-19 = service_production_[e-n] service_production_[wz]
e2e-20 = service_production_p[ag]
e2e-21 = service_recipe service_redis
e2e-22 = service_b service_c[m-z] service_[d-h]
e2e-23 = service_[j-n] service_postgresql service_re[q-t]
e2e-24 = service_s
e2e-25 = service_[t-w]
e2e-26 = host_[bc]
e2e-27 = host_d host_e
e2e-28 = host_f host_i host_l host_n
e2e-29 = host_m host_o host_patch
e2e-30 = host_s[c-e] host_sta host_ste
e2e-31 = host_patroni
e2e-32 = host_undo
e2e-33 = host_w
e2e-34 = Stock_FirstPatch Stock_AllHosts
e2e-35 = Stock_Bad Stock_Harm
e2e-36 = Stock_LeftAlone
e2e-37 = Kernel_BadOnes Kernel_Initrdless
e2e-38 = Kernel_SecureBoot Kernel_GoodOne
e2e-39 = Kernel_PowerCut Kernel_BootOnLVM
e2e-40 = service_outage_back
e2e-41 = service_production_postgresql service_production_r
e2e-42 = service_clients
e2e-43 = Stock_GoodUpdates

parts = $(shell printf '%s\n' $(patsubst groups-%,%,$(patsubst e2e-%,%,$(filter groups-% e2e-%,$(.VARIABLES)))) | sort -n)

thorough:
ifeq ($(PART),)
	@bad=; for part in $(parts); do $(MAKE) --no-print-directory thorough PART=$$part || bad="$$bad $$part"; done; \
		test -z "$$bad" || { echo "these parts have failed:$$bad"; exit 1; }
else
	$(if $(groups-$(PART))$(e2e-$(PART)),,$(error PART=$(PART): there is no such part; the parts are 1 to $(lastword $(parts))))
	@echo "part $(PART): $(groups-$(PART))$(e2e-$(PART))"
	@$(compile) $(shared-packages)
	@$(call run-groups) $(or $(groups-$(PART)),thorough-e2e)
endif

# Prints the end-to-end tests of a part.
tests-of-part = grep -o '^func Test[A-Za-z0-9_]*(t ' e2e/*_test.go | sed 's,^e2e/,,; s/:func Test/ /; s/(t $$//' | \
	LC_ALL=C grep -E '(^| )($(subst $(space),|,$(e2e-$(PART))))' | sed 's/.* /Test/'
thorough-names:
	@$(if $(e2e-$(PART)),$(tests-of-part))

thorough-e2e: packages machines
	$(GO) test $(limit) -timeout=2h -tags thorough -count=1 -parallel=4 -run "^($$($(tests-of-part) | paste -sd '|'))$$" -json ./e2e

thorough-sweeps:
	RAPID_CHECKS=500 $(GO) test $(unit) -tags fault -json $(call only,!race|fault)
	$(GO) test $(unit) -count=2 -run TestApply_RandomBodiesNeverFault -json ./store/fsm

thorough-trees:
	$(GO) test $(limit) -tags thorough -run 'LargeTree|Restamp' -json ./staging/pack ./e2e/lab

# Power cuts need /dev/fuse.
thorough-power:
	$(GO) test $(limit) -tags thorough -run PowerCuts -json ./store

thorough-archive: packages
	$(GO) test $(limit) -tags thorough -count=1 -run TestDebianArchive -json ./host/apt

thorough-pages: packages
	$(GO) test $(limit) -tags thorough -count=1 -json ./e2e/browser

thorough-managers: packages
	$(GO) test $(unit) -timeout=2h -tags thorough -run '$(real-managers)' -json ./host/installer

# Rollouts of up to a thousand members.
thorough-sizes:
	$(GO) test $(unit) -tags thorough -run '$(large-clusters)|_ThousandHosts' \
		-json $(simulator) ./upgrader ./upgrader/rollout

thorough-steps:
	$(GO) test $(unit) -run '$(long-simulations)' -skip '$(large-clusters)' -json $(simulator) -every-step

thorough-estates:
	$(GO) test $(unit) -run TestEstate_Sweep -json $(simulator) -estates 1000 -every-step

thorough-teams:
	$(GO) test $(unit) -run TestTeams_Sweep -json $(simulator) -teams 300

# A process plays one year at a time, so each core gets its own.
thorough-years-a:
	$(GO) test $(unit) -run TestYear_Sweep -json $(simulator) -weeks 52 -years 40

thorough-years-b:
	$(GO) test $(unit) -run TestYear_Sweep -json $(simulator) -weeks 52 -years 40 -first-year 41

# The simulator's goroutines take turns, and upgrader/agent/wiring runs the same agents concurrently.
thorough-race: packages
	$(race-test) -skip '$(real-managers)' -json $(filter-out $(raced) $(simulator),$(tested))
