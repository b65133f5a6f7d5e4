package agent

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestPoll_IdleInstance(t *testing.T) {
	polls := func(n int) rig.Edit {
		return func(r *rig.Rig) {
			for range n {
				r.Must(monitorOf(r).poll(r.Ctx, noTidy))
				time.Sleep(time.Second)
				synctest.Wait()
			}
		}
	}
	listed := func(r *rig.Rig) {
		_, err := monitorOf(r).answerList(r.Ctx, nil)
		r.Must(err)
	}
	stamped := func(text string) rig.Edit { return func(r *rig.Rig) { r.Stamp = func() string { return text } } }
	checkMonitor(t, rig.All(stamped("db.env 1\n"), polls(12)), func(r *rig.Rig) string { return fmt.Sprint("healthy=", monitorOf(r).Reported(nil)[0].Healthy) }, rig.Cases{
		"it is left alone, and does not expire": {rig.All(rig.Sick("db"), polls(25)), "healthy=true"},
		"it is probed in the end":               {rig.All(rig.Sick("db"), polls(30)), "healthy=false"},
		"a list asks it":                        {rig.All(rig.Sick("db"), listed), "healthy=false"},
		"a survey ends its rest":                {rig.All(rig.Probed, rig.Sick("db"), polls(4)), "healthy=false"},
		"so does another manifest":              {rig.All(rig.Sick("db"), rig.Has("rank"), polls(15)), "healthy=false"},
		"and an edited file, at once":           {rig.All(rig.Sick("db"), stamped("db.env 2\n"), polls(1)), "healthy=false"},
		"but not another service's":             {rig.All(rig.Sick("db"), stamped("db.env 1\ndb2 2\n"), polls(1)), "healthy=true"},
		"an unhealthy one has none":             {rig.All(rig.Sick("db"), polls(50), rig.Probes(host.Probe{}), polls(4)), "healthy=true"},
	})
}

func TestIsQueued(t *testing.T) {
	waits, works := &model.Upgrade{Phase: model.PhaseRolling}, &model.Upgrade{Phase: model.PhaseRolling, Turn: &model.Turn{}}
	soaks := &model.Upgrade{Phase: model.PhaseFinished}
	all := []*model.Upgrade{waits, works, soaks}
	got := []bool{isQueued(waits, all), isQueued(waits, all[:1]), isQueued(works, all), isQueued(soaks, all)}
	if want := []bool{true, false, false, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
