package spec

import (
	"strings"

	"github.com/theseusd/theseus/model"
)

// Words are a kind's lines in transcripts, reports, receipts and notifications. members is keyed by ID.
type Words interface {
	// Name names a run, as in "the upgrade to 1.2.0".
	Name(a model.Archive) string
	// Label is Name without its article.
	Label(a model.Archive) string
	// Variant returns the word for a run if its kind has several, as "patch" or "reboot", or else "".
	Variant(a model.Archive) string
	// Subject names a run in a notification, by its two versions.
	Subject(a model.Archive, from, to string) string
	// Change describes the old and the new version in the first line about a run. cluster is the cluster version.
	Change(a model.Archive, cluster, from, to string) string
	// Start and Complete describe the effect of those operations.
	Start(a model.Archive) string
	Complete(a model.Archive) string

	// Checked returns a remark on the results of all checks, or "".
	Checked(up *model.Upgrade, members map[string]model.Member) string
	// Step says what the member that holds the turn is doing. The text is printed after that member's name.
	Step(up *model.Upgrade, row model.Progress, u Unit) string
	// Turn says what the run waits for during a turn. NextTurn says what it waits for between two turns.
	Turn(up *model.Upgrade, row model.Progress, host string) string
	NextTurn(up *model.Upgrade) string
	// Verification says what the run waits for after the last turn. limit is a suffix with its time limit.
	Verification(pending, limit string) string

	// Finished describes a run that has reached all hosts except those named.
	Finished(up *model.Upgrade, members map[string]model.Member, but []string) string
	// Completed describes a completed run.
	Completed(a model.Archive, cluster string) string
	// Reverted returns the message for a unit that went back from one version to another.
	Reverted(row model.Progress, host, from, to string) string
	// Repeats reports whether a run has only repeated a known failure. It then gets no notification, receipt or history.
	Repeats(up *model.Upgrade) bool
	// Attention says how much of a run concerns its operator.
	Attention(up *model.Upgrade) Attention
	// Advice returns the choices after a failure that come before another start, and the effect of that start.
	Advice(up *model.Upgrade, members map[string]model.Member) (first []Choice, start string)

	// AddToReceipt adds the kind's own fields to a receipt.
	AddToReceipt(up *model.Upgrade, r *model.Receipt)
	// ApprovedBy reports whether an earlier audit entry is the standing order that has started a run.
	ApprovedBy(up *model.Upgrade, act model.Act) bool
}

// Phrases are the fixed parts of a kind's messages.
type Phrases struct {
	// Check names the test that one host makes before the first turn, as in "the trial run". OwnCheck is
	// as in "its trial run", and Checks as in "all trial runs".
	Check, OwnCheck, Checks string
	// Rollback describes the effect of a rollback, and NoRollback explains why this kind has none. AfterCompletion is the
	// advice for a rollback that is requested after the completion.
	Rollback, NoRollback, AfterCompletion string
	// Choices are for a kind with a package; see kind.ChoicesOf.
	Choices Choices
}

// TurnVersion returns the version that the member with the current turn should run after that turn.
func TurnVersion(up *model.Upgrade, row model.Progress) string {
	if up.Turn.Back {
		return model.VersionLabel(row.From, row.FromDeb)
	}
	return up.Archive.Label()
}

// EveryHost returns the phrase for all hosts except the given ones.
func EveryHost(but []string) string {
	if len(but) == 0 {
		return "every host"
	}
	return "every host but " + strings.Join(but, ", ")
}

// Attention lists the events of a run that need no person. With the zero value all of them do.
type Attention struct {
	Harmless bool // it has failed, and needs no repair
	Patient  bool // a schedule tries again if an obstacle lasts
	Quiet    bool // it sends only the notifications that need an operator
}
