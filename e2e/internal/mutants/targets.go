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
	kindTests    = []suite{{dir: "model/kind"}, {dir: "model/patch"}, rolloutTests, {dir: "model/lease"},
		{dir: "upgrader/control"}, {dir: "upgrader/report"}, {dir: "upgrader/notify"}, {dir: "upgrader/receipt"}}
	agentTests = []suite{{dir: "upgrader/agent"}, {dir: "upgrader/service"}, {dir: "upgrader/patch/turn"}, {dir: "upgrader/agent/wiring"}}
)

var (
	hostTests = []suite{{dir: "host/instance"}, {dir: "host/adopt"},
		{dir: "host/deploy", skip: "OtherMountNamespace|StopsAtMount"}, // the sandbox forbids mounts
		{dir: "host/patch"}, {dir: "host/rootcall"}, {dir: "host"}, helperTests}
	systemTests = append([]suite{{dir: "host/system"}, {dir: "host/kernel"}, {dir: "host/pkgmgr"},
		{dir: "host/apt"}, {dir: "host/dnf"}, {dir: "host/undo"},
		{dir: "host/installer"}}, hostTests...)
	helperTests = suite{dir: "host/helper"}
)

var targets = []target{
	{"upgrader/rollout", []suite{rolloutTests}},
	{"model/spec", kindTests},
	{"model/kind", kindTests},
	{"model/patch", kindTests},
	{"upgrader/agent", agentTests},
	{"upgrader/agent/journal", agentTests},
	{"upgrader/agent/local", agentTests},
	{"upgrader/agent/step", agentTests},
	{"upgrader/service", agentTests},
	{"upgrader/patch/turn", agentTests},

	// The code that runs as root.
	{"host", hostTests},
	{"host/adopt", hostTests},
	{"host/deploy", hostTests},
	{"host/disk", systemTests},
	{"host/instance", hostTests},
	{"host/patch", hostTests},
	{"host/records", hostTests},
	{"host/rootcall", hostTests},
	{"internal/os/proc", append([]suite{{dir: "internal/os/proc"}}, hostTests...)},
	{"host/apt", systemTests},
	{"host/pkgmgr", systemTests},
	{"host/dnf", systemTests},
	{"host/installer", systemTests},
	{"host/kernel", systemTests},
	{"host/system", systemTests},
	{"host/undo", systemTests},
	{"internal/os/unit", append([]suite{{dir: "internal/os/unit"}}, hostTests...)},
	{"host/helper", []suite{helperTests}},
}
