package candidate

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/binary"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/trial"
)

// Config is what an Examiner is made of.
type Config struct {
	Self    model.Member
	DataDir string
	Own     *binary.Own // the executable that runs
	Trials  *trial.Runner
	Cluster ledger.Proposer

	// Package opens this member's own copy of an archive.
	Package func(context.Context, model.Archive) (*staging.Package, error)
	// Vouch holds a package to the keys that are trusted now.
	Vouch func(*staging.Package, model.Archive) error
	// Fetch takes an executable from a member that runs it.
	Fetch func(ctx context.Context, image string) (path string, err error)
}

// Examiner looks at executables that are to take the place of the one that runs.
type Examiner struct{ Config }

// New makes an Examiner.
func New(c Config) *Examiner { return &Examiner{c} }

// KeepCopy has the trial runs of an upgrade begin at the records as of its staging: they are
// copied when it is first seen, and the copy goes with the upgrade or its completion.
func (e *Examiner) KeepCopy(_ context.Context, p ledger.Picture) error {
	up := p.Upgrade
	if up == nil || up.Completed {
		return e.Trials.KeepCopy("", false)
	}
	return e.Trials.KeepCopy(up.ID, up.Phase == model.PhaseStaged || up.Phase == model.PhaseChecking)
}

// Check is this member's part in checking: it tries what the upgrade brings, and records what
// came of it. Everything slow and everything that can go wrong is done there, on every member,
// before the first one changes anything.
func (e *Examiner) Check(ctx context.Context, up *model.Upgrade) error {
	t := e.Try(ctx, up)
	if t.Outgrown() {
		e.Trials.Copy(up.ID) // so that the proof of the rollback has commands to replay
	} else if e.untouched(up) {
		e.Trials.Advance(up.ID, t)
	}
	note := fmt.Sprintf("%s: passed its trial run, %s", e.Self.Name, t.Scope())
	if len(t.Findings) > 0 {
		note = fmt.Sprintf("%s: failed its trial run, %s", e.Self.Name, model.Counted(len(t.Findings), "finding"))
	}
	return ledger.Ledger{Proposer: e.Cluster}.Propose(ctx, fsm.OpUpgradeChecked, fsm.UpgradeChecked{
		ID: up.ID, Run: up.Runs, Member: e.Self.ID, Findings: t.Findings, Note: note})
}

// untouched reports whether the binary that a rollback would restore has itself applied the commands
// since the staging. Its proof then need not replay them.
func (e *Examiner) untouched(up *model.Upgrade) bool {
	row := up.Member(e.Self.ID)
	return up.Runs == 1 && row != nil && row.Image == e.Self.Image
}

// Try makes the trial run of what an upgrade brings for this member, and records nothing.
func (e *Examiner) Try(ctx context.Context, up *model.Upgrade) trial.Result {
	if up.Archive.MislabelledOn(e.Self) {
		return trial.Result{Findings: []string{rollout.Mislabel(e.Self, up.Archive)}}
	}
	if up.Archive.RunsOn(e.Self) {
		return trial.Result{Note: "it runs this version already"} // nothing of it will change
	}
	return e.TryExecutable(ctx, up.Archive.Version, up.ID, func() (string, error) { return e.Extract(ctx, up.Archive) })
}

// TryExecutable makes the trial run of any executable, of a version. It is laid out when the
// prerequisites hold.
func (e *Examiner) TryExecutable(ctx context.Context, version, upgrade string, layOut func() (path string, err error)) trial.Result {
	if found := e.Prerequisites(ctx); len(found) > 0 {
		return trial.Result{Findings: found}
	}
	next, err := layOut()
	if err != nil {
		return trial.Result{Findings: []string{err.Error()}}
	}
	t, err := e.Trials.Run(ctx, trial.Executable{Path: next, Version: version}, upgrade)
	if err != nil {
		t.Findings = append(t.Findings, err.Error())
	}
	return t
}

// Prerequisites are those of a swap that do not hold here.
func (e *Examiner) Prerequisites(ctx context.Context) (found []string) {
	for _, f := range e.Own.Prerequisites(ctx, e.DataDir, 0) {
		found = append(found, f.String())
	}
	return found
}
