// Package crash defines the points at which tests kill a member. A point wraps each effect that another
// member, or this one after a restart, could see half done. In a normal build a point only calls its effect.
package crash

// Points returns the crash points of the daemon, in the order in which an upgrade passes them. `theseusd
// crash-points` prints them, so that tests can check that they cover each one.
func Points() []string {
	return []string{
		"prepare-link",    // the running binary is linked as .previous
		"prepare-attempt", // the attempt record is written
		"prepare-watcher", // the watcher is started
		"claim",           // the turn is claimed through the log
		"drain",           // draining is recorded, then responses begin to close their connections
		"leave",           // leaving is recorded
		"park",            // accepting stops, raft stops, stores close
		"rename",          // the new binary is renamed into place
		"rename-sync",     // its directory is synced
		"exec",            // the process executes the new binary
		"report",          // the new binary reports itself through the log
		"settle",          // the leader records done
		"transfer",        // leadership is handed over

		// Points on a member that installs a snapshot.
		"install-records", // the records' file is written and synced
		"install-archive", // a package file is written and synced
		"install-name",    // the new generation is renamed into place
		"install-flip",    // it becomes the live generation
		"install-remove",  // the previous generation is removed
	}
}

// TurnPoints returns the crash points of a service's turn, in order.
func TurnPoints() []string {
	return []string{
		"service-drain",     // the drain command runs
		"service-point",     // the point of no return is recorded
		"service-hand-over", // the hand-over command runs
		"service-leaving",   // leaving is recorded
		"service-switch",    // the host switches the service: see HostPoints
		"service-probation", // probation is recorded
		"service-undrain",   // the undrain command runs
		"service-done",      // done is recorded
		"service-fail",      // a failure is written to the journal
		"service-reverted",  // reverted is recorded
	}
}

// HostPoints returns the crash points of the code that changes a service's files. That code's tests cover
// them.
func HostPoints() []string {
	return []string{
		"adopt-record",   // the adoption is recorded as unfinished
		"adopt-tree",     // the copy of the installed files moves into a tree
		"adopt-index",    // the tree's index and record are written
		"adopt-current",  // the link current points to the tree
		"adopt-hold",     // the distribution's packages are held
		"adopt-link",     // a host path becomes a link
		"adopt-settle",   // the installed files replace their copy
		"adopt-done",     // the adoption is recorded as finished
		"unpack-commit",  // an unpacked tree is renamed into place
		"switch-intent",  // the intent is recorded
		"switch-stop",    // the service stops
		"switch-link",    // the link current points to the other tree
		"switch-start",   // the service starts
		"switch-done",    // the intent is cleared
		"release-record", // the release is recorded as begun
		"release-file",   // a link becomes a plain file or directory
		"release-hold",   // the holds are lifted
		"release-done",   // the adoption's record is removed
	}
}

// OutagePoints returns the crash points of a host's work in an outage, in order.
func OutagePoints() []string {
	return []string{
		"outage-hold",   // the service is kept from starting
		"outage-report", // the result of a stage is recorded
		"outage-stop",   // the service stops
		"outage-try",    // the first instance starts alone
		"outage-start",  // the service starts with its companions
		"outage-recall", // the new version stops, on the way back
	}
}

// UndoPoints returns the crash points at which the undo of a host's turn saves its next stage, in order.
func UndoPoints() []string {
	return []string{"host-undo-stopping", "host-undo-reinstalling", "host-undo-proving", "host-undo-ended"}
}

// HostTurnPoints returns the crash points of a host's turn, in order.
func HostTurnPoints() []string {
	return []string{
		"host-drain",     // the drain command of a service runs
		"host-hand-over", // its hand-over command runs
		"host-leaving",   // leaving is recorded
		"host-stop",      // a service stops
		"host-install",   // the package manager is started, or asked for its result
		"host-reboot",    // the reboot is requested
		"host-start",     // a service starts
		"host-probation", // probation is recorded
		"host-undrain",   // the undrain command of a service runs
		"host-done",      // done is recorded
		"host-fail",      // a failure is written to the journal
	}
}
