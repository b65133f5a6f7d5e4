package drive

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// surveyed is a cluster of 23 members that have all answered after the turn of the canary, o0.
type surveyed struct {
	*Driver
	peers fakePeers
	p     ledger.Picture
	now   time.Time
	asked []string // in the last comparison
}

// contacts says whose heartbeats arrive.
type contacts struct {
	fakePeers
	heard func(id string) bool
}

func (c contacts) InContact(id string) bool { return c.heard(id) }

func newSurveyed(t *testing.T) *surveyed {
	s := &surveyed{peers: fakePeers{health: map[string]peer.Health{"n2": {}, "n3": {}}}, now: time.Now()}
	s.p = ledger.Picture{Runs: []*model.Upgrade{sample.Rollout()}, Members: sample.Members()}
	for i := range 20 {
		id := fmt.Sprint("o", i)
		s.peers.health[id] = peer.Health{}
		s.p.Members[id] = model.Member{ID: id, Name: id, Observer: true}
		s.p.Default().Members = append(s.p.Default().Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	s.Driver = newDriver(s.peers)
	s.Now = func() time.Time { return s.now }
	s.Cluster = contacts{s.peers, func(string) bool { return true }}
	s.Apart = func(_ context.Context, p ledger.Picture, _ *model.Upgrade) ([]string, error) {
		s.asked = slices.Sorted(maps.Keys(p.Members))
		return nil, nil
	}
	s.upgrade("o0")
	if err := s.survey(t.Context(), s.p, s.p.Default(), ""); err != nil || len(s.asked) != 23 {
		t.Fatalf("the first survey asked %v: %v", s.asked, err)
	}
	return s
}

func (s *surveyed) upgrade(id string) {
	s.p.Default().Member(id).Step = model.StepDone
	s.p.Members[id] = model.Member{ID: id, Name: id, Observer: true, Image: "new", Boot: "second"}
}

func TestSurvey_SparesBystanders(t *testing.T) {
	s := newSurveyed(t)
	for i, want := range []string{"n1 n2 n3 o0 o1 o2", "n1 n2 n3 o0 o2 o3"} {
		s.upgrade(fmt.Sprint("o", i+1))
		if err := s.survey(t.Context(), s.p, s.p.Default(), ""); err != nil || strings.Join(s.asked, " ") != want || !s.answered["o9"] {
			t.Errorf("asked %v, want %s: %v", s.asked, want, err)
		}
	}
}

func TestSurvey_FindsFailedBystander(t *testing.T) {
	for name, change := range map[string]func(*surveyed){
		"no heartbeats":  func(s *surveyed) { s.Cluster = contacts{s.peers, func(id string) bool { return id != "o9" }} },
		"an old answer":  func(s *surveyed) { s.now = s.now.Add(answerLifetime) },
		"it restarted":   func(s *surveyed) { s.p.Members["o9"] = model.Member{ID: "o9", Name: "o9", Boot: "second"} },
		"another run":    func(s *surveyed) { s.p.Default().Runs++ },
		"a wave is next": func(s *surveyed) { s.p.Default().Options.More = map[string]string{model.OptionMaxUnavailable: "2"} },
		"a voter is next": func(s *surveyed) {
			for i := range 20 {
				s.p.Default().Member(fmt.Sprint("o", i)).Step = model.StepDone
			}
		},
	} {
		s := newSurveyed(t)
		delete(s.peers.health, "o9")
		change(s)
		for try := range 2 {
			if err := s.survey(t.Context(), s.p, s.p.Default(), ""); err == nil || !strings.HasPrefix(err.Error(), "o9 does not answer") {
				t.Errorf("%s, survey %d: %v", name, try, err)
			}
			s.Cluster = contacts{s.peers, func(string) bool { return true }} // heartbeats do not bring the earlier answer back
		}
	}
}
