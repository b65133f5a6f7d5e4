package rollout

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestStagger_LargeCluster(t *testing.T) {
	for _, c := range []struct {
		size, done int
		member     string
		queued     bool
		limit      time.Duration // in seconds
	}{
		{16, 0, "15", false, 120},
		{17, 0, "3", false, 205},
		{17, 0, "4", true, 205},
		{100, 46, "50", true, 620},
		{100, 47, "50", false, 620},
	} {
		for _, phase := range []model.Phase{model.PhaseChecking, model.PhaseVerifying} {
			u := &model.Upgrade{Phase: phase, Runs: 1}
			for i := range c.size {
				u.Members = append(u.Members, model.Progress{ID: strconv.Itoa(i)})
			}
			for i := range c.done {
				u.Members[i].Checked, u.Members[i].Verified = 1, true
			}
			if wait := Queued(u)[c.member]; (wait > 0) != c.queued || Limit(u) != c.limit*time.Second {
				t.Errorf("%s, %+v: it waits %s, and the limit is %s", phase, c, wait, Limit(u))
			}
			if u.Archive.Hosts = new(model.HostRun); Queued(u)[c.member] != 0 {
				t.Errorf("%s, %+v: a patch is staggered", phase, c)
			}
		}
	}
}

func TestNear_FewMembersWithoutProbation(t *testing.T) {
	behind := func(others int) func(*scene) {
		return func(c *scene) {
			c.u.Options.Probation = 0
			row := *c.u.Member("n1")
			for i := range others {
				row.ID = "earlier" + strconv.Itoa(i)
				c.u.Members = slices.Insert(c.u.Members, 0, row)
			}
		}
	}
	checkCases(t, seenBy("n1"), func(c *scene) bool { return Near(c.u, c.s) }, cases[bool]{
		"behind 10 members": {behind(10), true},
		"behind 30 members": {behind(30), false},
	})
}

func TestQueued_Wave(t *testing.T) {
	u := &model.Upgrade{Phase: model.PhaseRolling, Turn: &model.Turn{Member: "0", Wave: 1}}
	for i := range 20 {
		u.Members = append(u.Members, model.Progress{ID: strconv.Itoa(i), Step: model.StepWaiting})
	}
	for _, p := range u.Members[1:6] {
		u.MoreTurns = append(u.MoreTurns, model.Turn{Member: p.ID, Wave: 1})
	}
	u.Member("1").Step = model.StepLeaving
	u.Member("2").Step = model.StepProbation
	if queued := Queued(u); len(queued) != 1 || queued["5"] != staggerPatience || Limit(u) != 20*staggerStep {
		t.Errorf("queued: %v, with the limit %s", queued, Limit(u))
	}
}
