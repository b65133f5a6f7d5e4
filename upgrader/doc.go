// Package upgrader is the upgrade engine. It upgrades theseusd itself. Through drive.Subject it also
// upgrades and restarts services, and patches and reboots the members' hosts.
//
// The replicated record, model.Upgrade, holds all state. Every member runs the loop in
// loop.go: read the record, take one action, propose the result. After a crash the next
// process continues from the record. Start reading at rollout/ordinary.go.
//
// # Stage
//
//	upload      receives a package and replicates it
//	admission   decides whether it may be staged
//	compat      checks each member's platform and version
//	policy      holds the version rules
//	trust       tracks the trusted signing keys
//	attest      verifies this member's copy
//	cleanup     deletes files that the record no longer needs
//
// # Decide
//
//	rollout     chooses the next action; a pure function over tables
//	table       picks the first matching row, for the smaller tables
//	ledger      reads the record and proposes changes
//	control     handles start, pause, rollback, complete and unstage
//	start       parses run options and checks them against the records
//	readiness   collects the findings of all members
//	preflight   checks one host
//	plan        finds the upgrades that lead to a version
//	schedule    evaluates start times and windows
//	autostart   starts a scheduled upgrade
//
// # Carry out
//
//	drive       performs the actions that rollout chooses
//	turn        prepares, drains and swaps this member
//	candidate   unpacks the next binary
//	binary      replaces, watches and reverts the binary
//	hook        runs the drain and post hooks
//	migrate     runs a package's migrations
//	jobs        runs resumable work on the leader
//	backup      makes and restores backups
//	convert     raises the protocol level and converts records after completion
//	catchup     recovers a member whose store has stopped
//
// # Prove
//
//	trial       runs another binary on copies of the records
//	canary      tests the first upgraded member and its rollback
//	compare     compares the members' records
//	verify      checks a cluster at rest
//	peer        asks other members for their health
//	health      reports this member's health
//	absence     decides whether a member is safe to stop
//
// # Report
//
//	status      answers queries about the upgrade
//	report      renders the record for users
//	transcript  presents the transcript as data
//	timeline    records an upgrade as a trace
//	impact      measures what clients notice
//	receipt     signs the outcome
//	notify      sends notifications
//
// # Services and hosts
//
// These packages are below internal.
//
//	newrun             checks and starts a run that needs no separate staging, such as a patch
//	agent              wires the parts that act on this host
//	agent/monitor      probes this host's services
//	agent/executor     orders the steps of this host's turn
//	agent/journal      keeps the files from which a turn is resumed
//	agent/step         has the errors that say what follows a step
//	agent/local        gives those parts the host, the records and the cluster
//	agent/departure    ends the outage of a host from which Theseus is uninstalled
//	agent/rig          runs single steps on stubs, for tests
//	services           upgrades, rolls back and restarts services
//	hosts              handles requests for patches, reboots and maintenances, and runs the schedules
//	hosts/inventory    tracks this host's packages and pending updates
//	hosts/patching     plans, installs and undoes patches, and watches their bake
//	hosts/baseline     decides whether a host is worse off after its turn
//	hosts/proving      records the versions that this host has run, for the rule of proofs
//	hosts/maintenance  takes this host out of service, and brings it back
//	hosts/promquery    asks Prometheus which alerts fire
//
// # Other internal packages
//
//	restart     restarts the members, so that they read changed settings
//	rootwatch   keeps the root helper, the CLI and the units at the cluster's version
//	progress    limits the idle time of a transfer
//	simulation  tests every kind of run on models of Raft, hosts and time
//
// Files named *level10.go, here and elsewhere, hold the rules of release 1.5, for its log and for
// clusters that have not completed their upgrade.
//
// docs/dev/architecture.md follows one package from upload to completion.
package upgrader
