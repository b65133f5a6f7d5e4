// Package self upgrades Theseus itself. Job, in job.go, assembles the parts, and subject.go maps each action of the
// engine to one of them. The prefix of a file names its part, here in the order of an upgrade:
//
//	machine    checks this host for obstacles
//	candidate  unpacks the next binary
//	trial      runs it on copies of the records
//	turn       prepares the swap, drains, and re-executes; package binary replaces the file
//	hook       runs the operator's programs around the turn
//	canary     tests the first upgraded member, and its way back
//	convert    raises the protocol level after completion
//	root       keeps the root helper, the CLI and the units at the cluster's version
//
// Two parts work outside an upgrade:
//
//	catchup    recovers a member whose store has stopped
//	restart    re-executes the members one at a time, so that they read changed settings
package self
