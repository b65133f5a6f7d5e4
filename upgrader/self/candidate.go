package self

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self/binary"
	"github.com/theseusd/theseus/upgrader/stage"
)

// The code in candidate*.go prepares the next binary before the swap. It extracts the binary from the
// package or fetches it from another member, checks the prerequisites of a swap, and runs the trial
// run on copies of this member's records.

// Examiner extracts and tests the binary that will replace the running one.
type Examiner struct {
	*node.Node
	Own      *binary.Own
	Keys     *stage.Keys
	Trials   *TrialRunner
	Releases *Releases

	// checked is the result of the last trial run of Check. If it is not committed in time, it is proposed again without
	// another trial run, which would keep a busy cluster from recovering.
	checked fsm.UpgradeChecked
}

// KeepCopy keeps a copy of the records as of an upgrade's staging, as the starting point of its trial runs.
// The copy is removed when the upgrade is completed or deleted.
func (e *Examiner) KeepCopy(_ context.Context, p ledger.Picture) error {
	up := p.Own()
	if up == nil || up.Completed {
		return e.Trials.KeepCopy("", false)
	}
	return e.Trials.KeepCopy(up.ID, up.Phase == model.PhaseStaged || up.Phase == model.PhaseChecking)
}

// Check does this member's trial run for the checking phase and records the result. All slow or risky
// preparation happens in that phase, before any member changes.
func (e *Examiner) Check(ctx context.Context, up *model.Upgrade) error {
	return e.CheckIn(ctx, ledger.Picture{}, up)
}

// CheckIn is like Check, and knows from p what the other members' trial runs have shown.
func (e *Examiner) CheckIn(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	if e.checked.ID != up.ID || e.checked.Run != up.Runs {
		checked := e.check(ctx, up, agreedElsewhere(p, up, e.Self))
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("do the trial run: %w", err)
		}
		e.checked = checked
	}
	return e.Propose(ctx, fsm.OpUpgradeChecked, e.checked)
}

// agreedElsewhere reports whether an observer may skip the scenario, because a member with the same binary has passed it in this run.
// Its result depends only on the two binaries. A voter relies on no other member.
func agreedElsewhere(p ledger.Picture, up *model.Upgrade, self model.Member) bool {
	if !p.Members[self.ID].Observer {
		return false
	}
	return slices.ContainsFunc(up.Members, func(row model.Progress) bool {
		passed := row.Checked == up.Runs && len(row.Findings) == 0
		return passed && row.Step == model.StepWaiting && p.Members[row.ID].Image == self.Image
	})
}

func (e *Examiner) check(ctx context.Context, up *model.Upgrade, agreed bool) fsm.UpgradeChecked {
	t := e.tryUpgrade(ctx, up, agreed)
	if t.Outgrown {
		e.Trials.Copy(up.ID) // start again from a fresh copy, so that the rollback's trial run has few enough commands to replay
	} else if e.untouched(up) {
		e.Trials.Advance(up.ID, t)
	}
	note := e.Self.Name + ": passed its trial run"
	if t.Note != "" {
		note += " (" + t.Note + ")"
	}
	if len(t.Findings) > 0 {
		note = fmt.Sprintf("%s: failed its trial run, %s", e.Self.Name, model.Counted(len(t.Findings), "finding"))
	}
	return fsm.UpgradeChecked{ID: up.ID, Run: up.Runs, Member: e.Self.ID, Findings: t.Findings, Note: note}
}

// untouched reports whether this member has run the same binary ever since the staging. That binary, which
// a rollback would restore, has then applied all commands itself, so its trial run need not replay them.
func (e *Examiner) untouched(up *model.Upgrade) bool {
	row := up.Member(e.Self.ID)
	return up.Runs == 1 && row != nil && row.Image == e.Self.Image
}

// Try does the trial run of an upgrade's binary on this member, without recording the result.
func (e *Examiner) Try(ctx context.Context, up *model.Upgrade) preflight.TrialResult {
	return e.tryUpgrade(ctx, up, false)
}

func (e *Examiner) tryUpgrade(ctx context.Context, up *model.Upgrade, agreed bool) preflight.TrialResult {
	if up.Archive.MislabelledOn(e.Self) {
		return preflight.TrialResult{Findings: []string{rollout.Mislabel(e.Self, up.Archive)}}
	}
	if up.Archive.RunsOn(e.Self) {
		return preflight.TrialResult{Note: "it runs this version already"}
	}
	x := Executable{Version: up.Archive.Version, Image: up.Archive.Images[e.Self.Platform], Agreed: agreed} // Extract verifies it
	return e.try(ctx, x, up.ID, func() (string, error) { return e.Extract(ctx, up.Archive) })
}

// TryExecutable returns the reasons why a binary cannot take over. If the prerequisites of a swap hold, it
// calls layOut to put a binary of this version on disk, and does its trial run.
func (e *Examiner) TryExecutable(ctx context.Context, version, upgrade string, layOut func() (path string, err error)) preflight.TrialResult {
	return e.try(ctx, Executable{Version: version}, upgrade, layOut)
}

func (e *Examiner) try(ctx context.Context, x Executable, upgrade string, layOut func() (path string, err error)) preflight.TrialResult {
	if found := e.Prerequisites(ctx); len(found) > 0 {
		return preflight.TrialResult{Findings: found}
	}
	next, err := layOut()
	if err != nil {
		return preflight.TrialResult{Findings: []string{err.Error()}}
	}
	x.Path = next
	t, err := e.Trials.Run(ctx, x, upgrade)
	if err != nil {
		t.Findings = append(t.Findings, err.Error())
	}
	return t
}

// Prerequisites returns the swap prerequisites that fail on this member.
func (e *Examiner) Prerequisites(ctx context.Context) (found []string) {
	for _, f := range e.Own.Prerequisites(ctx, e.DataDir, 0) {
		found = append(found, f.String())
	}
	return found
}

// Limit returns the timeout of a trial run.
func (e *Examiner) Limit() time.Duration { return e.Trials.Limit() }
