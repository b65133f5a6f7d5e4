package receipt

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// The code in timeline*.go records an upgrade as one trace, with spans for its phases, each member's turn,
// and the steps of a turn. Times and span IDs are derived from the record, so a process can
// continue the spans that began before its re-execution.

// Timeline derives one member's spans from the record. It is not safe for concurrent use.
type Timeline struct {
	Self     string          // this member's ID
	Recorder *trace.Recorder // nil disables recording

	before *ledger.Picture // the records at the last call of Heed
}

// Heed records the spans that have ended since the last call. Each member records its own steps. The leader
// records phases and turns, since a member that does not come back could not record its own turn.
func (t *Timeline) Heed(p ledger.Picture, leading bool) {
	if t.Recorder == nil {
		return
	}
	last := cmp.Or(t.before, &ledger.Picture{})
	for _, before := range last.RunsAndRelease() {
		if up := p.ByID(before.ID); up != nil && up.SameRun(*before) {
			t.compare(p, before, up, leading)
		}
	}
	t.before = &p
}

func (t *Timeline) compare(p ledger.Picture, before, up *model.Upgrade, leading bool) {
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

// turnSteps lists the steps of a turn.
var turnSteps = []model.Step{model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation}

func (t *Timeline) step(up *model.Upgrade, old, now model.Progress) {
	if !slices.Contains(turnSteps, old.Step) {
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

// upgrade records the spans of a phase and of the run, once they have ended.
func (t *Timeline) upgrade(before, up *model.Upgrade) {
	if before.Since != up.Since && before.Phase.Status() == "working" {
		s := between(before.Since, up.Since)
		s.Place, s.Name = t.Recorder.Known(up.RunID(), string(before.Phase)+before.Since).Below(t.whole(up)), string(before.Phase)
		s.Record()
	}
	if before.Ended == "" && up.Ended != "" {
		s := between(up.Started, up.Ended)
		s.Place, s.Name = t.whole(up), kind.Of(up).Label(up.Archive)
		s.Set("theseus.upgrade", up.ID)
		s.Set("theseus.from", up.From)
		if requested := up.Asked != "" && up.Back == model.BackDone; up.Phase == model.PhaseFailed && !requested {
			s.Failed, s.Failure = true, up.Final
		}
		s.Record()
	}
}

func (t *Timeline) whole(up *model.Upgrade) trace.Place { return t.Recorder.Known(up.RunID(), "") }

// place returns the trace position of a member's attempt, or of one of its steps.
func (t *Timeline) place(up *model.Upgrade, row model.Progress, step string) trace.Place {
	return t.Recorder.Known(up.RunID(), row.ID+" "+strconv.Itoa(row.Attempt)+" "+step)
}

type span struct{ trace.Span }

// between returns a span between two recorded timestamps.
func between(from, to string) span {
	return span{trace.Span{Start: timetext.Stored(from), End: timetext.Stored(to)}}
}

// fail marks the span as failed if the member's turn did not succeed.
func (s *span) fail(now model.Progress) {
	if now.Step == model.StepFailed || now.Step == model.StepWaiting || now.Step == model.StepReverting {
		s.Failed, s.Failure = true, now.Reason
	}
}
