package drive

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// fakePeers is a cluster led by n1, with the other members' health responses. A member without a response is
// down.
type fakePeers struct {
	nodetest.NoCluster
	health map[string]peer.Health
	busy   string // a member that is up but not ready
}

func (o fakePeers) Leading() bool    { return true }
func (o fakePeers) Voters() []string { return []string{"n1", "n2", "n3"} }

func (o fakePeers) Call(_ context.Context, member, _ string, _, out any) error {
	if member == o.busy {
		return model.Problemf(model.Unavailable, "its main loop is busy")
	}
	h, up := o.health[member]
	if !up {
		return errors.New("connection refused")
	}
	*out.(*peer.Health) = h
	return nil
}

// members is a Subject that only surveys the members.
type members struct {
	idleSubject
	cluster node.Cluster
}

func (m members) Survey(ctx context.Context, p ledger.Picture, up *model.Upgrade) (Survey, error) {
	return SurveyMembers(ctx, m.cluster, "n1", p, up), nil
}

// atSeven is a log that has applied seven entries.
type atSeven struct{ nodetest.NoRecords }

func (atSeven) Applied() uint64 { return 7 }

func newDriver(o node.Cluster) *Driver {
	return New(Config{Node: &node.Node{Self: model.Member{ID: "n1", Name: "n1"}, Records: atSeven{}, Cluster: o, Loop: nodetest.NoLoop{}, Log: slog.New(slog.DiscardHandler)},
		Daemon: members{cluster: o}, Now: time.Now})
}

// A member must catch up before it counts as healthy, since a pending entry could crash it.
func TestAskHealth_WaitsForCatchUp(t *testing.T) {
	o := fakePeers{health: map[string]peer.Health{"n2": {Boot: "b", Applied: 6}}}
	d := newDriver(o)
	brief, cancel := context.WithTimeout(t.Context(), 10*maxPollInterval)
	defer cancel()
	if err := d.askHealth(brief, ledger.Picture{}, "n2"); err == nil || d.healthy != nil {
		t.Errorf("one entry behind: %v, %v", err, d.healthy)
	}
	o.health["n2"] = peer.Health{Boot: "b", Applied: 7}
	if err := d.askHealth(t.Context(), ledger.Picture{}, "n2"); err != nil || d.healthy == nil || d.healthy.Boot != "b" {
		t.Errorf("caught up: %v, %v", err, d.healthy)
	}
}

// The error must suggest a fix that works during an upgrade, so it cannot suggest --exclude.
func TestSurvey_MemberDown(t *testing.T) {
	d := newDriver(fakePeers{health: map[string]peer.Health{"n3": {}}})
	p := ledger.Picture{Members: map[string]model.Member{}, Runs: []*model.Upgrade{{Phase: model.PhaseRolling}}}
	for _, id := range d.Cluster.Voters() {
		p.Members[id] = model.Member{ID: id, Name: id}
		p.Default().Members = append(p.Default().Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	err := d.survey(t.Context(), p, p.Default(), "")
	if err == nil || !strings.HasPrefix(err.Error(), "n2 does not answer: start it") || strings.Contains(err.Error(), "exclude") {
		t.Errorf("the survey ends with %v", err)
	}
	p.Default().Member("n2").Step, p.Default().Options.Ignore = model.StepExcluded, []string{model.IgnoreQuorum}
	d.begin(p, p.Default()) // another wait has begun
	if err := d.survey(t.Context(), p, p.Default(), ""); err != nil || !d.answered["n3"] || d.answered["n2"] {
		t.Errorf("an excluded member blocks the survey: %v, answered %v", err, d.answered)
	}
}

// A member that joined later does not block the next turn when it is down, and the records are still
// compared.
func TestSurvey_IgnoresNewMember(t *testing.T) {
	d := newDriver(fakePeers{health: map[string]peer.Health{"n2": {}, "n3": {}}})
	compared := false
	d.Apart = func(context.Context, ledger.Picture, *model.Upgrade) ([]string, error) {
		compared = true
		return nil, nil
	}
	p := ledger.Picture{Runs: []*model.Upgrade{sample.Done(sample.Rollout(), "n1", "n2")}, Members: sample.Upgraded("n1", "n2")}
	p.Default().Phase = model.PhaseFinished
	p.Members["n4"] = model.Member{ID: "n4", Name: "n4"}
	if err := d.survey(t.Context(), p, p.Default(), ""); err != nil || !compared {
		t.Errorf("compared %v: %v", compared, err)
	}
}

// If a member is up but not ready, the advice is to wait, not to start the member.
func TestSurvey_MemberNotReady(t *testing.T) {
	for busy, want := range map[string]string{
		"n2": "a quorum is 2: n2 is up, but not ready yet: wait until n2 is ready, or",
		"":   "a quorum is 2: n2 is down: start n2, or",
	} {
		d := newDriver(fakePeers{health: map[string]peer.Health{"n3": {}}, busy: busy})
		p := ledger.Picture{Members: map[string]model.Member{}, Runs: []*model.Upgrade{{Phase: model.PhaseRolling}}}
		for id, step := range map[string]model.Step{"n1": model.StepWaiting, "n2": model.StepExcluded, "n3": model.StepWaiting} {
			p.Members[id] = model.Member{ID: id, Name: id}
			p.Default().Members = append(p.Default().Members, model.Progress{ID: id, Step: step})
		}
		if err := d.survey(t.Context(), p, p.Default(), ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// countingPeers counts the calls to n2, which is down.
type countingPeers struct {
	fakePeers
	times int
}

func (a *countingPeers) Call(context.Context, string, string, any, any) error {
	a.times++
	return errors.New("connection refused")
}

func TestSurvey_RateLimitedAfterFailedUpgrade(t *testing.T) {
	a := &countingPeers{}
	d := newDriver(a)
	now := time.Now()
	d.Now = func() time.Time { return now }
	p := ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1"}, "n2": {ID: "n2"}},
		Runs: []*model.Upgrade{{Phase: model.PhaseFailed, Members: []model.Progress{{ID: "n1"}, {ID: "n2"}}}}}
	for second := range 3 {
		for range 5 {
			if err := d.survey(t.Context(), p, p.Default(), ""); !errors.Is(err, errRetryLater) {
				t.Errorf("got %v", err)
			}
		}
		if a.times != second+1 {
			t.Errorf("n2 was asked %d times in %d s", a.times, second+1)
		}
		now = now.Add(surveyEvery)
	}
}

// Diverged records cannot fail a finished upgrade, so constant comparisons would only put load on the
// members.
func TestSurvey_ComparesRarelyAfterFinishedUpgrade(t *testing.T) {
	d := newDriver(fakePeers{health: map[string]peer.Health{"n2": {}, "n3": {}}})
	now, compared := time.Now(), 0
	d.Now = func() time.Time { return now }
	d.Apart = func(context.Context, ledger.Picture, *model.Upgrade) ([]string, error) {
		compared++
		return []string{"the records differ"}, nil
	}
	up := sample.Done(sample.Rollout(), "n1", "n2")
	up.Phase = model.PhaseFinished
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Upgraded("n1", "n2")}
	for minute := range 3 {
		got := ""
		for range 5 {
			if _, err := d.Drive(t.Context(), p); err != nil {
				got += err.Error()
			}
		}
		if compared != minute+1 || got != "the records differ" {
			t.Errorf("compared %d times in %d min, and it says %q", compared, minute+1, got)
		}
		now = now.Add(compareEvery)
	}
}

// The preparations for a turn are undone when that turn is no longer imminent.
func TestTurnPreparation_UndoneIfNoLongerImminent(t *testing.T) {
	d := newDriver(fakePeers{})
	var wrote []bool
	d.Near = func(near bool) { wrote = append(wrote, near) }
	rolls, paused := sample.Rollout(), sample.Rollout()
	rolls.Options.Probation, paused.Options.Probation = 0, 0
	paused.Paused = &model.Pause{By: "admin"}
	for _, up := range []*model.Upgrade{rolls, rolls, paused, rolls, nil} {
		d.notifyNear(ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Members()}, up)
	}
	if want := []bool{true, false, true, false}; !slices.Equal(wrote, want) {
		t.Errorf("got %v, want %v", wrote, want)
	}
}

// pingable is a cluster whose members all answer. It counts the proposals.
type pingable struct {
	fakePeers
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
		wait    model.Wait
		cleared bool
	}{
		"flag":              {model.Wait{Why: "any text", Unanswered: true}, true},
		"text alone":        {model.Wait{Why: "n2 does not answer: start it"}, false},
		"holder's obstacle": {model.Wait{Why: "its disk is full"}, false},
	} {
		up := sample.Turn(sample.Rollout(), "n2", model.StepLeaving)
		up.Wait = c.wait
		up.Wait.For = rollout.WaitKey(up, true)
		p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: map[string]model.Member{"n2": {ID: "n2", Name: "n2"}}}
		proposals := 0
		if _, err := newDriver(pingable{proposals: &proposals}).pingAwaited(t.Context(), p, p.Default()); err != nil || (proposals == 1) != c.cleared {
			t.Errorf("%s: %d proposals, %v", name, proposals, err)
		}
	}
}
