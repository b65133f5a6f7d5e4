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
	agentTests   = suite{dir: "upgrader/internal/agent"}
	kindTests    = []suite{{dir: "internal/kind"}, {dir: "internal/kind/hostrun"}}
)

var (
	hostTests   = suite{dir: "internal/service/host"}
	helperTests = suite{dir: "cmd/theseusd/internal/helper"}
)

var targets = []target{
	{"upgrader/rollout", []suite{rolloutTests}},
	{"internal/kind", kindTests},
	{"internal/kind/hostrun", kindTests},
	{"internal/kind/self", kindTests},
	{"internal/kind/servicerestart", kindTests},
	{"internal/kind/serviceupgrade", kindTests},
	{"internal/kind/spec", kindTests},
	{"upgrader/internal/agent", []suite{agentTests}},

	// The code that runs as root.
	{"internal/service/host", []suite{hostTests, helperTests}},
	{"internal/service/host/hazard", []suite{{dir: "internal/service/host/hazard", skip: "OtherMountNamespace"}, hostTests}}, // the sandbox forbids mounts
	{"internal/service/host/proc", []suite{{dir: "internal/service/host/proc"}, hostTests}},
	{"internal/service/host/system", []suite{{dir: "internal/service/host/system"}, hostTests}},
	{"internal/service/host/unit", []suite{{dir: "internal/service/host/unit"}, hostTests}},
	{"cmd/theseusd/internal/helper", []suite{helperTests}},
}
