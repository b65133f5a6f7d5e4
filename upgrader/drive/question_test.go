package drive

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// others are the members beside n1, which leads, by what they answer to whether they are
// well. One that is not there is down.
type others struct {
	Cluster
	well map[string]peer.Health
	busy string // is up, and not ready
}

func (o others) Leading() bool    { return true }
func (o others) Voters() []string { return []string{"n1", "n2", "n3"} }

func (o others) Call(_ context.Context, member, _ string, _, out any) error {
	if member == o.busy {
		return model.Problemf(model.Unavailable, "its main loop is busy")
	}
	h, up := o.well[member]
	if !up {
		return errors.New("connection refused")
	}
	*out.(*peer.Health) = h
	return nil
}

func newDriver(o Cluster) *Driver {
	return New(Config{Self: model.Member{ID: "n1", Name: "n1"}, Cluster: o, Applied: func() uint64 { return 7 }, Armed: func(string) int { return 0 },
		Busy: func(time.Duration) {}, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
}

// What it has yet to apply may be what it dies of.
func TestAMemberThatHasNotCaughtUpIsNotWellYet(t *testing.T) {
	o := others{well: map[string]peer.Health{"n2": {Boot: "b", Applied: 6}}}
	d := newDriver(o)
	brief, cancel := context.WithTimeout(t.Context(), 10*askAgain)
	defer cancel()
	if err := d.askHealth(brief, ledger.Picture{}, "n2"); err == nil || d.healthy != nil {
		t.Errorf("one entry behind: %v, %v", err, d.healthy)
	}
	o.well["n2"] = peer.Health{Boot: "b", Applied: 7}
	if err := d.askHealth(t.Context(), ledger.Picture{}, "n2"); err != nil || d.healthy == nil || d.healthy.Boot != "b" {
		t.Errorf("caught up: %v, %v", err, d.healthy)
	}
}

// What a survey says of a member that is down is what can be done in the middle of an upgrade.
func TestASurveyNamesWhoIsDownWithWhatHelpsThen(t *testing.T) {
	d := newDriver(others{well: map[string]peer.Health{"n3": {}}})
	p := ledger.Picture{Members: map[string]model.Member{}, Upgrade: &model.Upgrade{Phase: model.PhaseRolling}}
	for _, id := range d.Cluster.Voters() {
		p.Members[id] = model.Member{ID: id, Name: id}
		p.Upgrade.Members = append(p.Upgrade.Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	err := d.survey(t.Context(), p, "")
	if err == nil || !strings.HasPrefix(err.Error(), "n2 does not answer: start it") || strings.Contains(err.Error(), "exclude") {
		t.Errorf("the survey ends with %v", err)
	}
	p.Upgrade.Member("n2").Step, p.Upgrade.Options.Ignore = model.StepExcluded, []string{model.IgnoreQuorum}
	d.begin(p) // another wait has begun
	if err := d.survey(t.Context(), p, ""); err != nil || !d.answered["n3"] || d.answered["n2"] {
		t.Errorf("left out, it stands in the way: %v, answered %v", err, d.answered)
	}
}

// One that has joined since the upgrade has no part in it: the next member goes also when it is down,
// and not without the comparison of the records.
func TestASurveyDoesNotWaitForWhoJoinedSince(t *testing.T) {
	d := newDriver(others{well: map[string]peer.Health{"n2": {}, "n3": {}}})
	compared := false
	d.Apart = func(context.Context, ledger.Picture) ([]string, error) { compared = true; return nil, nil }
	p := ledger.Picture{Upgrade: sample.Done(sample.Rollout(), "n1", "n2"), Members: sample.Upgraded("n1", "n2")}
	p.Upgrade.Phase = model.PhaseFinished
	p.Members["n4"] = model.Member{ID: "n4", Name: "n4"}
	if err := d.survey(t.Context(), p, ""); err != nil || !compared {
		t.Errorf("compared %v: %v", compared, err)
	}
}

// A member that was left out and catches up is not to be started: it runs.
func TestASurveySaysOfWhoIsUpAndNotReadyToWaitForIt(t *testing.T) {
	for busy, says := range map[string]string{
		"n2": "a quorum is 2: n2 is up, but not ready yet: wait until n2 is ready, or",
		"":   "a quorum is 2: n2 is down: start n2, or",
	} {
		d := newDriver(others{well: map[string]peer.Health{"n3": {}}, busy: busy})
		p := ledger.Picture{Members: map[string]model.Member{}, Upgrade: &model.Upgrade{Phase: model.PhaseRolling}}
		for id, step := range map[string]model.Step{"n1": model.StepWaiting, "n2": model.StepExcluded, "n3": model.StepWaiting} {
			p.Members[id] = model.Member{ID: id, Name: id}
			p.Upgrade.Members = append(p.Upgrade.Members, model.Progress{ID: id, Step: step})
		}
		if err := d.survey(t.Context(), p, ""); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
}

// asked counts the questions to n2, which is down.
type asked struct {
	others
	times int
}

func (a *asked) Call(context.Context, string, string, any, any) error {
	a.times++
	return errors.New("connection refused")
}

func TestAfterTheEndASilentMemberIsAskedOnceASecond(t *testing.T) {
	a := &asked{}
	d := newDriver(a)
	now := time.Now()
	d.Now = func() time.Time { return now }
	p := ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1"}, "n2": {ID: "n2"}},
		Upgrade: &model.Upgrade{Phase: model.PhaseFailed, Members: []model.Progress{{ID: "n1"}, {ID: "n2"}}}}
	for second := range 3 {
		for range 5 {
			if err := d.survey(t.Context(), p, ""); !errors.Is(err, errNoHurry) {
				t.Errorf("got %v", err)
			}
		}
		if a.times != second+1 {
			t.Errorf("n2 was asked %d times in %d s", a.times, second+1)
		}
		now = now.Add(surveyEvery)
	}
}

// Nothing ends the upgrade for that any more: to compare again at once would keep all members busy.
func TestAfterTheEndRecordsThatDifferAreComparedOnceAMinute(t *testing.T) {
	d := newDriver(others{well: map[string]peer.Health{"n2": {}, "n3": {}}})
	now, compared := time.Now(), 0
	d.Now = func() time.Time { return now }
	d.Apart = func(context.Context, ledger.Picture) ([]string, error) {
		compared++
		return []string{"the records differ"}, nil
	}
	up := sample.Done(sample.Rollout(), "n1", "n2")
	up.Phase = model.PhaseFinished
	p := ledger.Picture{Upgrade: up, Members: sample.Upgraded("n1", "n2")}
	for minute := range 3 {
		said := ""
		for range 5 {
			if _, err := d.Drive(t.Context(), p); err != nil {
				said += err.Error()
			}
		}
		if compared != minute+1 || said != "the records differ" {
			t.Errorf("compared %d times in %d min, and it says %q", compared, minute+1, said)
		}
		now = now.Add(compareEvery)
	}
}

// answering are members of whom each answers a ping; proposed are the reasons on record.
type answering struct {
	others
	proposed []string
}

func (a *answering) Ping(context.Context, string) error { return nil }

func (a *answering) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	var w fsm.UpgradeWait
	err := json.Unmarshal(c.Body, &w)
	a.proposed = append(a.proposed, w.Wait.Why)
	return fsm.Answer{}, err
}

// That a member answers takes back that it did not, and nothing that it said itself.
func TestAPingTakesBackOnlyWhatAPingSaid(t *testing.T) {
	for why, want := range map[string]int{"n2 does not answer: start it": 1, "n2 has no room on its disk": 0} {
		a := &answering{}
		d := newDriver(a)
		up := sample.Turn(sample.Rollout(), "n2", model.StepWaiting)
		up.Wait = model.Wait{For: rollout.WaitKey(up, true), Why: why}
		if told, err := d.missed(t.Context(), ledger.Picture{Upgrade: up, Members: sample.Members()}); err != nil || told != (want > 0) || len(a.proposed) != want {
			t.Errorf("%q: proposed %q, %v", why, a.proposed, err)
		}
	}
}

// What is prepared for a turn is undone when there is none to come.
func TestAMemberIsToldThatItsTurnIsNotNearAnyMore(t *testing.T) {
	d := newDriver(others{})
	var told []bool
	d.Near = func(near bool) { told = append(told, near) }
	rolls, paused := sample.Rollout(), sample.Rollout()
	rolls.Options.Probation, paused.Options.Probation = 0, 0
	paused.Paused = &model.Pause{By: "admin"}
	for _, up := range []*model.Upgrade{rolls, rolls, paused, rolls, nil} {
		d.foretell(ledger.Picture{Upgrade: up, Members: sample.Members()})
	}
	if want := []bool{true, false, true, false}; !slices.Equal(told, want) {
		t.Errorf("told %v, want %v", told, want)
	}
}

// pingable is a cluster whose members all answer. It counts the proposals.
type pingable struct {
	others
	proposals *int
}

func (pingable) Ping(context.Context, string) error { return nil }

func (c pingable) Propose(context.Context, fsm.Command) (fsm.Answer, error) {
	*c.proposals++
	return fsm.Answer{}, nil
}

// An answered ping clears only the obstacle that a failed ping has set.
func TestPing_ClearsOwnObstacle(t *testing.T) {
	for name, c := range map[string]struct {
		level   int
		wait    model.Wait
		cleared bool
	}{
		"flag":              {8, model.Wait{Why: "any text", Unanswered: true}, true},
		"text alone":        {8, model.Wait{Why: "n2 does not answer: start it"}, false},
		"text at level 7":   {7, model.Wait{Why: "n2 does not answer: start it"}, true},
		"holder's obstacle": {7, model.Wait{Why: "its disk is full"}, false},
	} {
		up := sample.Turn(sample.Rollout(), "n2", model.StepLeaving)
		up.Wait = c.wait
		up.Wait.For = rollout.WaitKey(up, true)
		p := ledger.Picture{Cluster: model.Cluster{Level: c.level}, Upgrade: up, Members: map[string]model.Member{"n2": {ID: "n2", Name: "n2"}}}
		proposals := 0
		if _, err := newDriver(pingable{proposals: &proposals}).missed(t.Context(), p); err != nil || (proposals == 1) != c.cleared {
			t.Errorf("%s: %d proposals, %v", name, proposals, err)
		}
	}
}
