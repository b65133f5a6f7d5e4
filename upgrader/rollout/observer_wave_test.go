package rollout

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// onProbationInWave returns the leader's view of three observers that have returned 10, 20 and 30 s after their wave began.
func onProbationInWave() (*model.Upgrade, Observed) {
	u := &model.Upgrade{ID: "u", Phase: model.PhaseRolling, Runs: 1, Options: model.Options{Deadline: time.Hour, Probation: time.Minute},
		Archive: model.Archive{Version: "1.1.0", Images: map[string]string{"p": "new"}}}
	s := Observed{Me: "leader", Leading: true, Open: true, Members: map[string]model.Member{}}
	var turns []model.Turn
	for i, id := range hosts(1, 2, 3) {
		u.Members = append(u.Members, model.Progress{ID: id, Step: model.StepProbation, Attempt: 1, Boot: "b"})
		s.Members[id] = model.Member{ID: id, Observer: true, Platform: "p", Version: "1.1.0", Image: "new", Boot: "b"}
		turns = append(turns, model.Turn{Member: id, Attempt: 1, Claimed: true, Wave: 1, ProbationAt: time.Duration(i+1) * 10 * time.Second})
	}
	u.Turn, u.MoreTurns = &turns[0], turns[1:]
	return u, s
}

func TestObserverWave_HealthChecks(t *testing.T) {
	u, s := onProbationInWave()
	s.Waited = 85 * time.Second
	var asked []string
	for s.Tries = range 3 {
		asked = append(asked, Next(u, s).To)
	}
	if !slices.Equal(asked, hosts(1, 2, 1)) {
		t.Errorf("asked %v, want the two whose probation is over, in turn", asked)
	}
	s.Healthy = &Healthy{Member: host(2), Boot: "b"}
	if c, _ := Next(u, s).Body.(fsm.TurnStep); c.Member != host(2) || c.To != model.StepDone {
		t.Errorf("the second waits for the first: %+v", c)
	}
}

func TestObserverWave_RestartOnProbation(t *testing.T) {
	u, s := onProbationInWave()
	s.Waited = 50 * time.Second
	u.Member(host(3)).Boot = "earlier"
	if c, _ := Next(u, s).Body.(fsm.TurnStep); c.Member != host(3) || c.ProbationAt != s.Waited {
		t.Errorf("its probation does not begin again: %+v", c)
	}
}
