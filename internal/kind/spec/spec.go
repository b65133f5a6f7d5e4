// Package spec has the types that describe a kind of run. Package kind picks the kind of a record.
package spec

import "github.com/theseusd/theseus/model"

// Kind describes a kind of run to the decision tables, the reports and the state machine.
type Kind struct {
	// ID names the kind in the API.
	ID string
	// Level is the lowest protocol level at which the records may hold a run of this kind.
	Level int
	Traits
	// Unit returns the state of theseusd or of the service's instance on one member, according to that
	// member's last report.
	Unit func(up *model.Upgrade, row model.Progress, m model.Member) Unit
	Words
}

// Traits select the rules for a run. The state machine reads them, so a kind's traits must never change once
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
}

// Unit is one thing on one host that a run acts on: theseusd, or an instance of a service.
type Unit struct {
	Version, Image string
	DebVersion     string
	Target         string // the image that the unit should run once the run has ended
	Arrived        bool   // it runs the target
	Released       bool   // its host no longer manages it

	// Only instances of services report the fields below. Leader means the service's leader, not Raft's.
	Healthy, Leader bool
	Issues          []string
}

// Words are the parts of messages that differ between kinds.
type Words struct {
	// Name names a run, as in "the upgrade to 1.2.0".
	Name func(a model.Archive) string
	// Subject names a run in a notification, by its two versions.
	Subject func(a model.Archive, from, to string) string
	// Change describes the old and the new version in the first line about a run. cluster is the cluster
	// version.
	Change func(a model.Archive, cluster, from, to string) string
	// Finished describes a run that has reached all hosts except those named. members is keyed by ID.
	Finished func(up *model.Upgrade, members map[string]model.Member, but []string) string
	// Checked, if set, returns a remark on the results of all checks, or "".
	Checked func(up *model.Upgrade, members map[string]model.Member) string
	// Completed describes a completed run.
	Completed func(a model.Archive, cluster string) string
	// Reverted returns the message for a unit that went back from one version to another.
	Reverted func(row model.Progress, host, from, to string) string

	// Step says what the member that holds the turn is doing. The text is printed after that member's name.
	Step func(up *model.Upgrade, row model.Progress, u Unit) string
	// Turn says what the run waits for during a turn. NextTurn says what it waits for between two turns.
	Turn     func(up *model.Upgrade, row model.Progress, host string) string
	NextTurn func(up *model.Upgrade) string
	// Verification says what the run waits for after the last turn. limit is a suffix with its time limit.
	Verification func(pending, limit string) string
	// Check names the test that one host makes before the first turn, as in "the trial run". Checks names the
	// tests of all hosts together, as in "all trial runs".
	Check, Checks string

	// Start, Complete and Rollback describe the effect of those operations.
	Start, Complete func(a model.Archive) string
	Rollback        string
	// NoRollback explains why this kind of run cannot be rolled back. AfterCompletion is the advice for a
	// rollback that is requested after the completion.
	NoRollback, AfterCompletion string

	// Choices are for a kind with a package; see kind.ChoicesOf.
	Choices Choices
}

// Choices are commands that a status offers, each with its effect.
type Choices struct{ Rollback, Complete, Stop, Discard string }

// TurnVersion returns the version that the member with the current turn should run after that turn.
func TurnVersion(up *model.Upgrade, row model.Progress) string {
	if up.Turn.Back {
		return model.VersionLabel(row.From, row.FromDeb)
	}
	return up.Archive.Label()
}
