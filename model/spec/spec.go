// Package spec has the types that describe a kind of run. Package kind picks the kind of a record.
package spec

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// Kind describes a kind of run to the decision tables, the reports and the state machine.
type Kind struct {
	// ID names the kind in the API.
	ID string
	// Level is the lowest protocol level at which the records may hold a run of this kind.
	Level int
	// Marks reports whether an archive describes a run of this kind.
	Marks func(a model.Archive) bool
	Traits
	Phrases
	Answers
}

// Answers are the methods of a kind. They do no I/O. A kind embeds Basic, and overrides the answers that differ.
type Answers interface {
	Rules
	Words
}

// Traits select the engine's mechanisms and guards for a run. The state machine reads them, so a kind's traits must never change once
// it is released.
type Traits struct {
	// RestartsMember is set if theseusd is down during a turn. Such a run preserves the voters' quorum, and
	// the leader hands over its leadership and takes the last turn.
	RestartsMember bool
	// MovesCluster is set if the completion raises the cluster version. Such a run has a backup of
	// the records, a canary and a minimum leader version, and every member must follow it.
	MovesCluster bool
	// HasPackage is set if the run installs the files of a stored package. A Unit that already has those
	// files is skipped, and one that missed the run is upgraded later.
	HasPackage bool
	// CanRevert is set if a unit can return to its state before the run.
	CanRevert bool
	// AnyProcessResumes is set if the member that holds the turn runs all of it, including the probation and
	// a revert, and resumes it after a restart. Otherwise a new process ends the turn, and the leader runs
	// the probation.
	AnyProcessResumes bool
	// HasPasses is set if the units are instances of services. Each service has a pass over its hosts,
	// which may have waves and a point of no return. Instances are probed until the completion.
	HasPasses bool
	// TakesHost is set if a turn covers a whole host: its services and its member. That member hands over the
	// leaderships itself. A claimed turn never expires, because the host may still be out of service.
	TakesHost bool
	// Supersedes is set if a new run takes the place of a failed or a staged run of its kind.
	Supersedes bool
}

// LeftIll reports whether a host has failed, and is not known to be healthy again.
func (k Kind) LeftIll(row model.Progress) bool {
	repaired := row.Host != nil && row.Host.Repaired
	return row.Step == model.StepFailed && !repaired && !k.Recovered(row)
}

// Harmless reports whether a run has failed, and need hold up no other: it has left no host ill, and no work half done.
func (k Kind) Harmless(up *model.Upgrade) bool {
	return k.Supersedes && up.Phase == model.PhaseFailed && !slices.ContainsFunc(up.Members, k.LeftIll)
}
