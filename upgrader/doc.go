// Package upgrader wires the three jobs to the engine, and runs the loop that every member runs.
//
// The replicated record, model.Upgrade, holds all state. The loop in loop.go reads the record, takes one action, and
// proposes the result. After a crash the next process continues from the record. Start reading at rollout/ordinary.go.
// upgrader.go, services.go and checks.go have the wiring, and cleanup*.go keeps the disk in line with the record.
//
// The jobs import the engine, and never each other:
//
//	self       upgrades Theseus itself
//	service    upgrades, rolls back and restarts services
//	patch      patches and reboots hosts
//
// The engine imports no job:
//
//	stage      receives a package, admits it, and has every member verify it
//	control    answers operators: start, check, pause, rollback, status, verify
//	preflight  checks one host
//	rollout    chooses the next action; a pure function over tables
//	drive      performs that action, and compares the members' records
//	agent      orders the steps of a turn on a host, for services and patches
//	jobs       runs resumable work on the leader
//	migrate    runs a package's migrations
//	backup     makes and restores backups
//	report     renders the record for people
//	receipt    measures what clients notice, and signs the outcome
//	notify     sends notifications
//
// All of them share:
//
//	node       this member: its records, cluster, loop and log
//	ledger     the picture of the records that one decision sees
//	peer       the health of other members
//
// Package simulation tests every kind of run on models of Raft, hosts and time.
//
// Files named *level10.go, here and elsewhere, hold the rules of release 1.5, for the records that it has left.
//
// docs/dev/architecture.md follows one package from upload to completion.
package upgrader
