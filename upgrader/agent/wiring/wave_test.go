package wiring_test

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// inWaves lets two hosts be down at once. n1 goes alone, then n2 and n3, then the rest.
func (w *world) inWaves() {
	w.leaders, w.build.MaxUnavailable = nil, "2"
	w.without("leader", "hand-over")
}

func TestWave_Succeeds(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		w.inWaves()
		w.roll()
		for _, m := range w.members {
			w.expectStory(m.name, "[claimed] [draining] safe-to-stop drain [leaving] stop start:new [probation] undrain [done]")
		}
		before := func(host, what, other, then string) {
			expect(w, host+" "+what+" before "+other+" "+then, w.when(host, what).Before(w.when(other, then)), true)
		}
		before("n1", "[done]", "n2", "stop")
		before("n3", "stop", "n2", "start:new")
		before("n3", "[done]", "n4", "stop")
		w.expectCompleted()
	})
}

func TestWave_BadHost(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		w.inWaves()
		w.host("n3").duringProbation(func(p *host.Probe) { p.Reason = "refused" })
		w.roll()
		w.expectRow("n2", model.StepDone, "")
		w.expectRow("n3", model.StepReverted, "became unhealthy during its probation")
		w.expectImages("new new old old")
	})
}

func TestWave_UnhealthyHostsOutsideWave(t *testing.T) {
	for name, c := range map[string]struct {
		sick   []string
		step   model.Step
		reason string
	}{
		"below the limit": {[]string{"n2"}, model.StepDone, ""},
		"at the limit":    {[]string{"n2", "n3"}, model.StepFailed, "db is not healthy on n3: refused"},
	} {
		run(t, name, 3, func(w *world) {
			w.inWaves()
			w.options.Probation = 3 * time.Second
			w.at("n1 [probation]", func() {
				for _, m := range w.members {
					m.sick = slices.Contains(c.sick, m.name)
				}
			})
			w.begin()
			w.until(func() bool { return w.hostsOf("[done]")+w.hostsOf("[failed]") != "" })
			w.expectRow("n1", c.step, c.reason)
		})
	}
}

func TestWave_IgnoresHealthOfHostsInTurn(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		w.inWaves()
		w.at("n2 [probation]", func() { w.host("n3").sick, w.host("n4").sick = true, true })
		w.roll()
		w.expectRow("n2", model.StepDone, "")
	})
}
