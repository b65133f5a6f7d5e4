package agent

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/host"
)

func TestPoll_IdleInstance(t *testing.T) {
	polls := func(n int) edit {
		return func(r *rig) {
			for range n {
				r.must(r.poll(r.ctx))
				time.Sleep(time.Second)
				synctest.Wait()
			}
		}
	}
	listed := func(r *rig) {
		_, err := r.answerList(r.ctx, nil)
		r.must(err)
	}
	stamped := func(text string) edit { return func(r *rig) { r.Stamp = func() string { return text } } }
	checkCases(t, all(stamped("a"), polls(12)), func(r *rig) string { return fmt.Sprint("healthy=", r.Reported(nil)[0].Healthy) }, cases{
		"it is left alone, and does not expire": {all(sick("db"), polls(25)), "healthy=true"},
		"it is probed in the end":               {all(sick("db"), polls(30)), "healthy=false"},
		"a list asks it":                        {all(sick("db"), listed), "healthy=false"},
		"a survey ends its rest":                {all(probed, sick("db"), polls(4)), "healthy=false"},
		"so does another manifest":              {all(sick("db"), has("rank"), polls(15)), "healthy=false"},
		"and an edited file, at once":           {all(sick("db"), stamped("b"), polls(1)), "healthy=false"},
		"an unhealthy one has none":             {all(sick("db"), polls(50), probes(host.Probe{}), polls(4)), "healthy=true"},
	})
}
