// Package agent carries out this host's part in a run of services or hosts: the gate, the drain, the hand-over, the work and the
// probation of its turn. It knows no kind of run, and asks the Kind that is registered for one. Start at executor.go.
//
// Commands may take minutes, so each effect runs as a Task beside the main loop. A task ends in a command for
// the log, which the loop proposes. The record and a small journal on the host's disk let the next process
// resume a turn at any step.
//
// The Monitor, in monitor*.go, probes the services of this host, also between runs.
package agent
