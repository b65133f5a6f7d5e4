// Package simulation has only tests. They take a cluster through every kind of run, with faults
// drawn from a seed, check invariants, and compare the decisions with the files in testdata.
//
// The driver, the tables, the state machine, the operator's controls, the agent and the
// rolling restart are the real ones. Raft, the main loop, the runner of jobs, the swap of theseusd
// and the hosts, with their packages and reboots, are models.
// Time is that of testing/synctest; see clock_test.go.
package simulation
