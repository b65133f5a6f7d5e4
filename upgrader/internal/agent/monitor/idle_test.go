package monitor

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/host"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

func TestPoll_IdleInstance(t *testing.T) {
	polls := func(n int) Edit {
		return func(r *Rig) {
			for range n {
				r.Must(monitorOf(r).poll(r.Ctx, noTidy))
				time.Sleep(time.Second)
				synctest.Wait()
			}
		}
	}
	listed := func(r *Rig) {
		_, err := monitorOf(r).answerList(r.Ctx, nil)
		r.Must(err)
	}
	stamped := func(text string) Edit { return func(r *Rig) { r.Stamp = func() string { return text } } }
	checkCases(t, All(stamped("a"), polls(12)), func(r *Rig) string { return fmt.Sprint("healthy=", monitorOf(r).Reported(nil)[0].Healthy) }, Cases{
		"it is left alone, and does not expire": {All(Sick("db"), polls(25)), "healthy=true"},
		"it is probed in the end":               {All(Sick("db"), polls(30)), "healthy=false"},
		"a list asks it":                        {All(Sick("db"), listed), "healthy=false"},
		"a survey ends its rest":                {All(Probed, Sick("db"), polls(4)), "healthy=false"},
		"so does another manifest":              {All(Sick("db"), Has("rank"), polls(15)), "healthy=false"},
		"and an edited file, at once":           {All(Sick("db"), stamped("b"), polls(1)), "healthy=false"},
		"an unhealthy one has none":             {All(Sick("db"), polls(50), Probes(host.Probe{}), polls(4)), "healthy=true"},
	})
}
