// Package preflight checks one member's host for obstacles to an upgrade, and evaluates the results
// of all members. It covers disk, memory, resource limits, the confinement of migrations and hooks,
// clocks, and the package's own requirements. Start at Machine.Look; names.go lists the findings.
//
// The checks change nothing: their one test file is unlinked before it is written.
package preflight
