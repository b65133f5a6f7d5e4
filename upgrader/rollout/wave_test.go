package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// webUpgrade returns an upgrade of a leaderless service on hosts n0001 and up, and the observations of the
// first host as the cluster's leader. The parameter done is the number of hosts already upgraded, counted
// from the first. All hosts are healthy.
func webUpgrade(hosts, done int, maxUnavailable string) (*model.Upgrade, Observed) {
	u := &model.Upgrade{ID: "u", From: "1.0.0", Phase: model.PhaseRolling, Runs: 1, Pass: "web", Options: model.Options{Deadline: time.Hour},
		Archive: model.Archive{Digest: "d", Service: "web", Version: "1.0.1",
			Services: []model.ServiceBuild{{Name: "web", Version: "1.0.1", Image: "new", MaxUnavailable: maxUnavailable}}}}
	s := Observed{Me: host(1), Leading: true, Open: true, Members: map[string]model.Member{}, Answered: map[string]bool{}}
	for i := range hosts {
		row := model.Progress{ID: host(i + 1), Service: "web", Step: model.StepWaiting, From: "1.0.0", Image: "old", Checked: 1}
		in := model.Instance{Service: "web", Version: "1.0.0", Image: "old", Healthy: true}
		if i < done {
			row.Step, row.Attempt, in.Version, in.Image = model.StepDone, 1, "1.0.1", "new"
		}
		u.Members = append(u.Members, row)
		s.Members[row.ID], s.Answered[row.ID] = model.Member{ID: row.ID, Name: row.ID, Services: []model.Instance{in}}, true
	}
	return u, s
}

func host(n int) string { return fmt.Sprintf("n%04d", n) }

func hosts(numbers ...int) (ids []string) {
	for _, n := range numbers {
		ids = append(ids, host(n))
	}
	return ids
}

func TestNext_Wave(t *testing.T) {
	type change = func(*model.Upgrade, *Observed)
	unhealthy := func(numbers ...int) change {
		return func(_ *model.Upgrade, s *Observed) {
			for _, id := range hosts(numbers...) {
				s.Answered[id] = false
			}
		}
	}
	both := func(a, b change) change { return func(u *model.Upgrade, s *Observed) { a(u, s); b(u, s) } }
	accepted := func(u *model.Upgrade, _ *Observed) { u.Options.Ignore = []string{model.IgnoreUnhealthy} }
	untilLast := func(u *model.Upgrade, _ *Observed) { u.Archive.Services[0].Rollback = model.RollbackUntilLast }
	lowered := func(to string) change {
		return func(u *model.Upgrade, _ *Observed) {
			u.Options.More = map[string]string{model.OptionMaxUnavailable: to}
		}
	}
	for _, c := range []struct {
		name   string
		done   int
		change change
		want   []string // the wave
		why    string   // part of the obstacle, if there is no wave
	}{
		{"one host first", 0, unhealthy(), hosts(1), ""},
		{"39% of ten is three", 1, unhealthy(), hosts(2, 3, 4), ""},
		{"an unhealthy host is counted and skipped", 1, unhealthy(2), hosts(3, 4), ""},
		{"a silent host is counted and skipped", 1, func(_ *model.Upgrade, s *Observed) { delete(s.Answered, host(3)) }, hosts(2, 4), ""},
		{"the limit is used up", 1, unhealthy(5, 6, 7), nil, "3 of 10 hosts are unavailable, and max-unavailable is 3; web is not healthy on n0005"},
		{"only an unhealthy host is left", 9, unhealthy(10), nil, "web is not healthy on n0010"},
		{"an upgraded host is unhealthy", 2, unhealthy(1), nil, "web is not healthy on n0001"},
		{"accepted unhealthy hosts go first", 1, both(unhealthy(9), accepted), hosts(9, 2, 3), ""},
		{"accepted unhealthy hosts beyond the limit", 1, both(unhealthy(7, 8, 9, 10), accepted), hosts(7, 8, 9), ""},
		{"the option lowers the limit", 1, lowered("2"), hosts(2, 3), ""},
		{"the option cannot raise it", 1, lowered("100%"), hosts(2, 3, 4), ""},
		{"a wave ends at hold-after", 1, func(u *model.Upgrade, _ *Observed) { u.Options.HoldAfter = 3 }, hosts(2, 3), ""},
		{"the last host is kept for the point of no return", 7, untilLast, hosts(8, 9), ""},
		{"the last host passes the point alone", 9, untilLast, hosts(10), ""},
		{"excluded hosts that are down leave one turn", 1, func(u *model.Upgrade, s *Observed) {
			u.Options.Ignore = []string{model.IgnoreQuorum}
			for i := 6; i < 10; i++ {
				u.Members[i].Step = model.StepExcluded
				delete(s.Answered, u.Members[i].ID)
			}
		}, hosts(2), ""},
	} {
		u, s := webUpgrade(10, c.done, "39%")
		c.change(u, &s)
		wave, _ := Next(u, s).Body.(fsm.TurnWave)
		if why := TooFew(u, s); !slices.Equal(wave.Members, c.want) || !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
			t.Errorf("%s: the wave is %v, with the obstacle %q; want %v and %q", c.name, wave.Members, why, c.want, c.why)
		}
	}
}

func TestNext_NoWavesForServiceWithLeader(t *testing.T) {
	u, s := webUpgrade(10, 1, "50%")
	u.Archive.Services[0].Commands = []string{"leader"}
	if a := Next(u, s); a.Op != fsm.OpTurnGrant {
		t.Errorf("got %+v", a)
	}
}

// The leader's own turn has a deadline too, such as when safe-to-stop never succeeds on its host.
func TestNext_LeaderTurnOverdue(t *testing.T) {
	u, s := webUpgrade(3, 0, "")
	u.Members[0].Attempt, u.Turn, s.Waited = 1, &model.Turn{Member: s.Me, Attempt: 1}, 2*time.Hour
	if step, _ := Next(u, s).Body.(fsm.TurnStep); step.To != model.StepFailed {
		t.Errorf("got %+v", Next(u, s))
	}
}

func TestObjection_Wave(t *testing.T) {
	u, s := webUpgrade(10, 1, "3")
	u.Turn, u.MoreTurns = &model.Turn{Member: host(2), Wave: 2}, []model.Turn{{Member: host(3), Wave: 2}, {Member: host(4), Wave: 2}}
	s.Me, s.Answered[host(2)], s.Answered[host(3)] = host(4), false, false
	if why := Objection(u, s); why != "" {
		t.Errorf("while the other holders restart: %q", why)
	}
	s.Answered[host(9)] = false
	if why := Objection(u, s); !strings.HasPrefix(why, "4 of 10 hosts are unavailable") || !strings.Contains(why, host(9)) {
		t.Errorf("after a failure since the grant: %q", why)
	}
	s.Answered[host(9)], u.Turn, u.MoreTurns, u.Members[1].Step = true, &u.MoreTurns[0], u.MoreTurns[1:], model.StepReverted
	if why := Objection(u, s); !strings.Contains(why, "has failed") {
		t.Errorf("after a host of the wave was reverted: %q", why)
	}
}

// BenchmarkNext_Wave reports the time of one decision, divided by the number of hosts. The result is constant
// if the cost of a decision grows linearly with the number of hosts.
func BenchmarkNext_Wave(b *testing.B) {
	for _, decision := range []string{"grant", "revert", "holder"} {
		for _, n := range []int{100, 1000, 10000} {
			u, s := webUpgrade(n, n/2, "25%")
			switch decision {
			case "revert":
				u.Phase = model.PhaseReverting
				for i := range u.Members {
					u.Members[i].Step = map[bool]model.Step{true: model.StepReverting, false: model.StepReverted}[i < n/2]
				}
			case "holder":
				u.Turn, s.Me = &model.Turn{Member: host(n/2 + 1), Wave: 2}, host(n/2+n/4)
				for i := 2; i <= n/4; i++ {
					u.MoreTurns = append(u.MoreTurns, model.Turn{Member: host(n/2 + i), Wave: 2})
				}
			}
			b.Run(fmt.Sprint(decision, "/", n), func(b *testing.B) {
				for b.Loop() {
					if decision == "holder" && Objection(u, s) != "" || decision != "holder" && Next(u, s).Op != fsm.OpTurnWave {
						b.Fatalf("the hosts may not go: %+v", Next(u, s))
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/host")
			})
		}
	}
}

func TestNext_LastWave(t *testing.T) {
	three := func(c *scene) { c.u.Archive.Services[0].MaxUnavailable = "3" }
	checkCases(t, with(ofKV, three, areDone("n1")), decision, cases[string]{
		"it takes all remaining hosts": {asIs, "turn.wave n2 n3"},
		"also past the point":          {with(ruled(model.RollbackNever), isPastPoint), "turn.wave n2 n3"},
	})
}

func TestObjection_ExcludedHostsUseUpWave(t *testing.T) {
	six := func(c *scene) { c.u, c.s = webUpgrade(6, 0, "2") }
	base := with(six, atStep(model.StepExcluded, hosts(5, 6)...), answering(hosts(1, 2, 3, 4)...), ignoring(model.IgnoreQuorum), inTurn(host(1), model.StepDraining))
	checkCases(t, base, func(c *scene) bool { return Objection(c.u, c.s) == "" }, cases[bool]{
		"one host may go": {asIs, true},
		"two may not":     {func(c *scene) { c.u.MoreTurns = []model.Turn{{Member: host(2)}} }, false},
	})
}
