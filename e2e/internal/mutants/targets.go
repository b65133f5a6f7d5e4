package main

// A target is a package to mutate, and the tests that may kill its mutants.
type target struct {
	dir    string
	suites []suite
}

// A suite is the tests of one package. They run with -short unless long is set.
type suite struct {
	dir  string
	tags string // build tags
	skip string // a regexp of top-level tests to leave out
	long bool
}

var (
	rolloutTests = suite{dir: "upgrader/rollout"}
	kindTests    = []suite{{dir: "internal/kind"}, {dir: "internal/kind/hostrun"}, rolloutTests, {dir: "internal/estate/lease"},
		{dir: "upgrader/start"}, {dir: "upgrader/report"}, {dir: "upgrader/notify"}, {dir: "upgrader/receipt"}}
	agentTests = []suite{{dir: "upgrader/internal/agent/executor"}, {dir: "upgrader/internal/agent/monitor"},
		{dir: "upgrader/internal/services"},
		{dir: "upgrader/internal/hosts/maintenance"}, {dir: "upgrader/internal/hosts/patching"},
		{dir: "upgrader/internal/agent"}}
)

var (
	hostTests = []suite{{dir: "internal/service/instance"}, {dir: "internal/service/deploy"}, {dir: "internal/service/adopt"},
		{dir: "internal/host/patch"}, {dir: "internal/host/rootcall"}, {dir: "internal/host"}, helperTests}
	systemTests = append([]suite{{dir: "internal/host/system"}, {dir: "internal/host/kernel"}, {dir: "internal/host/pkgmgr"},
		{dir: "internal/host/apt"}, {dir: "internal/host/dnf"}, {dir: "internal/host/offline"}, {dir: "internal/host/undo"},
		{dir: "internal/host/installer"}}, hostTests...)
	helperTests = suite{dir: "cmd/theseusd/internal/helper"}
)

var targets = []target{
	{"upgrader/rollout", []suite{rolloutTests}},
	{"internal/estate/dispatch", kindTests},
	{"internal/kind", kindTests},
	{"internal/kind/hostrun", kindTests},
	{"internal/kind/self", kindTests},
	{"internal/kind/servicerestart", kindTests},
	{"internal/kind/serviceupgrade", kindTests},
	{"internal/kind/spec", kindTests},
	{"upgrader/internal/agent/executor", agentTests},
	{"upgrader/internal/agent/journal", agentTests},
	{"upgrader/internal/agent/local", agentTests},
	{"upgrader/internal/agent/monitor", agentTests},
	{"upgrader/internal/agent/step", agentTests},
	{"upgrader/internal/services", agentTests},
	{"upgrader/internal/hosts/baseline", agentTests},
	{"upgrader/internal/hosts/inventory", agentTests},
	{"upgrader/internal/hosts/maintenance", agentTests},
	{"upgrader/internal/hosts/patching", agentTests},

	// The code that runs as root.
	{"internal/host", hostTests},
	{"internal/service/adopt", hostTests},
	{"internal/service/deploy", hostTests},
	{"internal/host/disk", systemTests},
	{"internal/service/instance", hostTests},
	{"internal/host/patch", hostTests},
	{"internal/service/records", hostTests},
	{"internal/host/rootcall", hostTests},
	{"internal/service/hazard", append([]suite{{dir: "internal/service/hazard", skip: "OtherMountNamespace"}}, hostTests...)}, // the sandbox forbids mounts
	{"internal/os/proc", append([]suite{{dir: "internal/os/proc"}}, hostTests...)},
	{"internal/host/apt", systemTests},
	{"internal/host/cve", systemTests},
	{"internal/host/dnf", systemTests},
	{"internal/host/installer", systemTests},
	{"internal/host/kernel", systemTests},
	{"internal/host/offline", systemTests},
	{"internal/host/pkgmgr", systemTests},
	{"internal/host/system", systemTests},
	{"internal/host/undo", systemTests},
	{"internal/os/unit", append([]suite{{dir: "internal/os/unit"}}, hostTests...)},
	{"cmd/theseusd/internal/helper", []suite{helperTests}},
}
