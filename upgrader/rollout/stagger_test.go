package rollout

import (
	"strconv"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestStagger_LargeCluster(t *testing.T) {
	for _, c := range []struct {
		size, done  int
		member      string
		wait, limit time.Duration // in seconds
	}{
		{16, 0, "15", 0, 120},
		{17, 0, "3", 0, 154},
		{17, 0, "4", 8, 154},
		{100, 46, "50", 100, 320},
		{100, 47, "50", 0, 320},
	} {
		for _, phase := range []model.Phase{model.PhaseChecking, model.PhaseVerifying} {
			u := &model.Upgrade{Phase: phase, Runs: 1}
			for i := range c.size {
				u.Members = append(u.Members, model.Progress{ID: strconv.Itoa(i)})
			}
			for i := range c.done {
				u.Members[i].Checked, u.Members[i].Verified = 1, true
			}
			if wait := Staggered(u)[c.member]; wait != c.wait*time.Second || Limit(u) != c.limit*time.Second {
				t.Errorf("%s, %+v: it waits %s, and the limit is %s", phase, c, wait, Limit(u))
			}
			if u.Archive.Hosts = new(model.HostRun); Staggered(u)[c.member] != 0 {
				t.Errorf("%s, %+v: a patch is staggered", phase, c)
			}
		}
	}
}
