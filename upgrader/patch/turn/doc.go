// Package turn carries out patches, reboots and their undo on this host, plans them, and watches their bake.
// Its work in a turn is the installation and the reboot; package agent does the rest. Start at Perform in turn.go.
// planWork, in plan.go, decides whether the host reboots.
//
// An undo is a patch whose only source is the packages that the host has kept. An undone turn still ends as failed, so
// every rule that halts a run applies; model.HostUndo has the result.
//
// Four parts also work between turns. The prefix of a file names them:
//
//	inventory    tracks this host's packages and pending updates
//	baseline     records the host before a turn, and finds out whether it is worse off
//	proving      records the versions that this host has run, for the rule of proofs
//	maintenance  takes this host out of service for an operator's work
package turn
