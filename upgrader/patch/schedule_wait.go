package patch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// This file decides and records why a schedule cannot start its patch.

// earlierPatch returns the run that keeps a schedule from starting a patch, or nil. That is one which has left a host of the
// schedule ill, or is paused before one, or undoes a run on one; or else a running patch of the schedule,
// or with its hosts and updates.
func (s scheduleFacts) earlierPatch(p ledger.Picture) (running *model.Upgrade) {
	left := func(row model.Progress) bool { return s.selects(row.ID) && !row.Verified }
	for _, up := range p.Runs {
		ill := func(row model.Progress) bool { return left(row) && (needsRepair(p, up, row) || relapsed(p, up, row)) }
		switch {
		case !patch.IsPatch(up):
		case up.Phase == model.PhaseFailed && slices.ContainsFunc(up.Members, ill):
			return up
		case up.Status() != "working":
		case (up.Paused != nil || up.Archive.Hosts.UndoOf != "") && slices.ContainsFunc(up.Members, left):
			return up
		case running == nil && standsFor(up, s.PatchSchedule):
			running = up
		}
	}
	return running
}

// describeEarlier says why the result of earlierPatch leaves the time of the next patch open, or returns "".
func describeEarlier(up *model.Upgrade) string {
	var state string
	switch {
	case up == nil:
		return ""
	case up.Phase == model.PhaseFailed:
		state = "has left a host unhealthy"
	case up.Paused != nil:
		state = "is paused"
	case spec.AwaitsApproval(up):
		state = "awaits approval"
	case spec.BakeTimeLeft(up):
		state = "bakes"
	case len(up.Options.First) > 0:
		state = "has hosts left"
	default:
		return ""
	}
	return "an earlier " + up.Archive.Hosts.Noun() + " " + state + ": see `" + kind.Command(up, "why") + "`"
}

// relapsed reports whether a host has passed its turn, has an unhealthy service now, and could undo the patch. A further patch would
// end the call for that undo, and carry the same versions to other hosts.
func relapsed(p ledger.Picture, up *model.Upgrade, row model.Progress) bool {
	return row.Step == model.StepDone && patch.UndoWouldHelp(up, row) && hasIllService(p.Members[row.ID])
}

func hasIllService(m model.Member) bool {
	return slices.ContainsFunc(m.Services, func(in model.Instance) bool { return !in.Healthy })
}

// undoneSince reports whether an undo has finished after an attempt, and so may have removed the cause of its refusal.
func undoneSince(p ledger.Picture, attempt model.PatchAttempt) bool {
	return slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool {
		return patch.IsPatch(up) && up.Archive.Hosts.Undo && up.Phase == model.PhaseFinished && up.Ended > attempt.At
	})
}

// maySkipSilent reports whether a schedule that waits for all hosts can leave the decision to their groups, because one is down.
// The groups know nothing of unprotected units, and an unfinished patch may be the reason why the host is down.
func (o opening) maySkipSilent(d control.Draft) (may bool) {
	if options := d.Upgrade.Options; options.Beside() || slices.Contains(options.Ignore, patch.FindingUnprotected) {
		return false
	}
	for _, f := range d.Findings {
		m, known := o.Named(f.Member)
		if !known || f.Name != preflight.Unreachable {
			continue
		}
		for _, up := range o.Runs {
			if row := up.Member(m.ID); patch.IsPatch(up) && row != nil && row.Step == model.StepDone && !row.Verified {
				return false
			}
		}
		may = true
	}
	return may
}

func hostRuns(p ledger.Picture) []*model.Upgrade {
	return those(p.Runs, func(up *model.Upgrade) bool { return patch.IsPatch(up) && !up.Completed })
}

// missed returns the model.PatchAttempt.Missed of an attempt in this opening.
func (o opening) missed() string {
	last := o.schedule.attempt
	up := o.ByID(last.Upgrade)
	regular := up == nil || patch.Purpose(up) == model.PatchRegular
	failed := last.Refusal != "" || regular && couldNotBegin(up)
	switch {
	case regular && !failed:
		return ""
	case failed && last.Closes != o.Closes:
		return cmp.Or(last.Missed, last.Closes)
	}
	return last.Missed
}

// refusalWait returns the cause of a refusal. earlier is the run that bars the start, or nil.
func (o opening) refusalWait(earlier *model.Upgrade) *model.PatchWait {
	if patch.IsPatch(earlier) {
		return &model.PatchWait{Cause: model.WaitEarlierRun, Run: earlier.ID}
	}
	w := &model.PatchWait{Cause: model.WaitRefused}
	for _, id := range o.schedule.first {
		if m := o.Members[id]; hasIllService(m) {
			w.Cause = model.WaitIllFirst
			w.Hosts = append(w.Hosts, m.Name)
		}
	}
	return w
}

// recordRefusal records why the scheduled patch could not start. It sends at most one notification per opening of the window.
func (s *Service) recordRefusal(ctx context.Context, o opening, attempt model.PatchAttempt, earlier *model.Upgrade) error {
	attempt.Wait = o.refusalWait(earlier)
	c := fsm.PatchAttempt{Schedule: o.schedule.Name, Attempt: attempt}
	switch last := o.schedule.Last; {
	case last == nil || last.Closes != attempt.Closes:
		id := sha256.Sum256([]byte(o.Cluster.ID + model.NoticePatchRefused + attempt.Closes + c.Schedule))
		c.Notice = &model.Notice{ID: "msg_" + hex.EncodeToString(id[:12]), Type: model.NoticePatchRefused,
			About: model.NoticeData{Cluster: o.Cluster.ID, Reason: attempt.Refusal},
			Text: strings.TrimSpace("the scheduled patch "+c.Schedule) + " could not start, and is tried again until " +
				attempt.Closes + ": " + attempt.Refusal}
	case last.Refusal == attempt.Refusal && reflect.DeepEqual(last.Wait, attempt.Wait) && !undoneSince(o.Picture, *last):
		return nil
	}
	return ledger.IgnoreConflict(s.Propose(ctx, fsm.OpPatchAttempt, c))
}

// reviewRefusal repeats the checks of a refused patch after its window, so that its wait ends with the cause.
func (s *Service) reviewRefusal(ctx context.Context, status model.PatchScheduleStatus, now time.Time) error {
	o, err := s.lookAtOpening(status.Name, now)
	if err != nil || o.schedule.attempt.Wait == nil || o.schedule.earlier != nil || o.schedule.open.Open(now) {
		return err
	}
	d, _, err := s.checkFitHosts(ctx, o, regularPatch)
	if isRefusal(err) || preflight.Refuse(d.Findings) != nil {
		return nil
	}
	if err != nil {
		return err
	}
	return s.Propose(ctx, fsm.OpPatchAttempt, fsm.PatchAttempt{Schedule: status.Name, Ready: true})
}
