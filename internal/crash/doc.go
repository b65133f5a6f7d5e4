// Package crash defines the points at which tests kill a member. A point surrounds each effect that
// another member, or this one after a restart, could see half done. In a normal build a point only
// calls its effect.
package crash

// Points are all names that Point may be called with, in the order in which an
// upgrade passes them. `theseusd crash-points` prints them; a test run that
// reaches one of them neither before nor after its effect has a hole.
func Points() []string {
	return []string{
		"prepare-link",    // the running binary gets its second name, .previous
		"prepare-attempt", // the attempt record is written
		"prepare-watcher", // the watcher is started
		"claim",           // the turn is claimed through the log
		"drain",           // draining is recorded, then the lame duck begins
		"leave",           // leaving is recorded
		"park",            // accepting stops, raft stops, stores close
		"rename",          // the new binary takes the path
		"rename-sync",     // and its directory is synced
		"exec",            // the process becomes the new image
		"report",          // the new image reports itself through the log
		"settle",          // the leader records done
		"transfer",        // leadership is handed over

		// And those that a member passes to which a snapshot is sent.
		"install-records", // the records' file is written and synced
		"install-archive", // an archive's file is
		"install-name",    // the new generation gets its name
		"install-flip",    // it becomes the live one
		"install-remove",  // the one before is removed
	}
}

// TurnPoints are the further names that Point may be called with in the turn of a service, in order.
func TurnPoints() []string {
	return []string{
		"service-drain",     // the command drain runs
		"service-point",     // the point of no return is recorded
		"service-hand-over", // the command hand-over runs
		"service-leaving",   // leaving is recorded
		"service-switch",    // the host switches the service: see HostPoints
		"service-probation", // probation is recorded
		"service-undrain",   // the command undrain runs
		"service-done",      // done is recorded
		"service-fail",      // a failure is written to the journal
		"service-reverted",  // reverted is recorded
	}
}

// HostPoints are the further names that Point may be called with, by the code that changes the
// files of a service. They are tested with that code.
func HostPoints() []string {
	return []string{
		"adopt-record",   // the adoption is recorded as unfinished
		"adopt-tree",     // the copy of the installed files moves into a tree
		"adopt-index",    // the tree's index and record are written
		"adopt-current",  // current leads to the tree
		"adopt-hold",     // the distribution's packages are held
		"adopt-link",     // a host path becomes a link
		"adopt-settle",   // the installed files take the place of their copy
		"adopt-done",     // the adoption is recorded as finished
		"unpack-commit",  // an unpacked tree gets its name
		"switch-intent",  // the intent is recorded
		"switch-stop",    // the service stops
		"switch-link",    // current leads to the other tree
		"switch-start",   // the service starts
		"switch-done",    // the intent is cleared
		"release-record", // the release is recorded as begun
		"release-file",   // a link becomes a plain file or directory
		"release-hold",   // the holds are lifted
		"release-done",   // the adoption's record is removed
	}
}
