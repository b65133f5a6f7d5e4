// Package control answers operators' requests about every kind of run.
//
// Service handles start, schedule, pause (with resume), restart, rollback, complete and unstage, each in a file of that name.
// allowed.go and actions.go say which of them are possible, confirmed.go refuses an outdated confirmation, and name.go
// a request that may mean another upgrade. A call checks the request against the records and proposes a command.
// The members' loops do the rest, and no call waits for the end of a run.
// Two calls take longer than one command. Unstage first completes a finished upgrade, then waits up to 10 seconds
// for the local package to be deleted. Inline stages a package before it starts the upgrade.
//
// The prefix of the other files names their part:
//
//	start_     parses the options of a run, and checks them against the records
//	readiness  collects the findings of all members
//	newrun     checks and starts a run that needs no staging, such as a patch
//	autostart  starts a scheduled run
//	plan       finds the upgrades that lead to a version
//	status     answers queries about runs and the cluster
//	verify     checks a cluster at rest
//	absence    says whether a member is safe to stop
package control
