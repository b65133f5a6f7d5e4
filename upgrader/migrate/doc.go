// Package migrate runs a package's migrations: programs that convert the cluster's data for the new version,
// and back for a rollback. It unpacks the program, gives it a temporary API credential (a pass), and runs it
// from its last checkpoint.
//
// Package rollout decides when a migration is due, package jobs decides which member runs it, and program.go
// manages the process. A service's migration is a job too, but runs on the service's hosts; see Runner.OnHosts.
package migrate
