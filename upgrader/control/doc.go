// Package control handles operators' requests: start, schedule, pause, resume, rollback, complete
// and unstage.
//
// Each call checks the request against the records and proposes a command. The members' loops do
// the rest, and no call waits for the end of an upgrade. Two calls take longer than one command.
// Unstage first completes a finished upgrade, then waits up to 10 seconds for the local package to
// be deleted. Inline stages a package before it starts the upgrade.
package control
