package timeline

import (
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Timeline follows the record for one member. One goroutine calls it.
type Timeline struct {
	Self     string          // id of this member
	Recorder *trace.Recorder // nil: nothing is recorded

	before *model.Upgrade // as it was when looked at last
}

// Heed records what has ended since the last picture. Each member records its own steps. Who leads
// records phases and turns: a member that does not come back cannot.
func (t *Timeline) Heed(p ledger.Picture, leading bool) {
	if t.Recorder == nil {
		return
	}
	before, up := t.before, p.Record()
	t.before = up
	if before == nil || up == nil || !up.SameRun(*before) {
		return
	}
	for _, now := range up.Members {
		old := before.Member(now.ID)
		if old == nil {
			continue
		}
		if now.ID == t.Self && (now.Since != old.Since || now.Step != old.Step) {
			t.step(up, *old, now)
		}
		if leading && now.Settled != "" && now.Settled != old.Settled {
			t.turn(up, now, p.Members[now.ID].Name)
		}
	}
	if leading {
		t.upgrade(before, up)
	}
}

// ofTurn are the steps that a turn is made of.
var ofTurn = []model.Step{model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation}

func (t *Timeline) step(up *model.Upgrade, old, now model.Progress) {
	if !slices.Contains(ofTurn, old.Step) {
		return
	}
	s := between(old.Since, now.Since)
	s.Place, s.Name = t.place(up, old, string(old.Step)).Below(t.place(up, old, "")), string(old.Step)
	s.fail(now)
	s.Record()
}

func (t *Timeline) turn(up *model.Upgrade, row model.Progress, member string) {
	s := between(row.Claimed, row.Settled)
	s.Place, s.Name = t.place(up, row, "").Below(t.whole(up)), "turn of "+member
	s.Set("theseus.member", member)
	s.Set("theseus.step", string(row.Step))
	s.fail(row)
	s.Record()
}

// upgrade records a phase that has ended, and the run when it has.
func (t *Timeline) upgrade(before, up *model.Upgrade) {
	if before.Since != up.Since && before.Phase.Status() == "working" {
		s := between(before.Since, up.Since)
		s.Place, s.Name = t.Recorder.Known(up.RunID(), string(before.Phase)+before.Since).Below(t.whole(up)), string(before.Phase)
		s.Record()
	}
	if before.Ended == "" && up.Ended != "" {
		s := between(up.Started, up.Ended)
		s.Place, s.Name = t.whole(up), "upgrade to "+up.Archive.Version
		s.Set("theseus.upgrade", up.ID)
		s.Set("theseus.from", up.From)
		if requested := up.Asked != "" && up.Back == model.BackDone; up.Phase == model.PhaseFailed && !requested {
			s.Failed, s.Failure = true, up.Final
		}
		s.Record()
	}
}

func (t *Timeline) whole(up *model.Upgrade) trace.Place { return t.Recorder.Known(up.RunID(), "") }

// place is that of a member's attempt, or of a step of it.
func (t *Timeline) place(up *model.Upgrade, row model.Progress, step string) trace.Place {
	return t.Recorder.Known(up.RunID(), row.ID+" "+strconv.Itoa(row.Attempt)+" "+step)
}

type span struct{ trace.Span }

// between is a span with times on record.
func between(from, to string) span {
	start, _ := time.Parse(time.RFC3339Nano, from) // all that is on record is read when it is applied
	end, _ := time.Parse(time.RFC3339Nano, to)
	return span{trace.Span{Start: start, End: end}}
}

// fail notes why a member has not reached what its turn was for.
func (s *span) fail(now model.Progress) {
	if now.Step == model.StepFailed || now.Step == model.StepWaiting || now.Step == model.StepReverting {
		s.Failed, s.Failure = true, now.Reason
	}
}
