// Package rollout decides what a member does next in an upgrade. The decision is a pure
// function, Next, of the upgrade's record and of what the member sees; what is not in its
// tables cannot happen.
//
//	ordinary.go   the ordinary way, row by row, and what its rows ask: read this first
//	trouble.go    what operators ask for and what fails; rollback.go: rolling back
//	machine.go    Next, and in which order the rows are tried
//	situation.go  the picture that a row sees; actions.go: what rows do
//	rows.go       the members that an upgrade begins with
//	order.go      who is next; leadfloor.go: who may lead
//	wait.go       what is waited for and how long; soak.go, stall.go: two more clocks
//	service.go    what only services have; service_order.go: which host is next; point.go: the point of no return
//	data.go       the migrations that a package brings; undo.go, backup.go
//
// It must never do I/O, read a clock, or know the store, the network or the loop that
// drives it: all that it needs is given to it in Observed.
package rollout
