package wiring_test

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

// reverseRanks gives the hosts descending ranks, which reverses their order by name.
func (w *world) reverseRanks() {
	w.with("rank")
	for i, m := range w.members {
		m.rank = -i
	}
}

func TestRank_Order(t *testing.T) {
	run(t, "the leader goes last", 4, func(w *world) {
		w.reverseRanks()
		w.roll()
		w.expectStops("n3 n2 n1 n4")
	})
	run(t, "an unhealthy instance goes first, and need not answer", 4, func(w *world) {
		w.reverseRanks()
		w.options.Ignore = []string{model.IgnoreUnhealthy}
		w.host("n1").fails["healthy:old"], w.host("n1").fails["rank"] = always, always
		w.roll()
		w.expectStops("n1 n3 n2 n4")
	})
	run(t, "patch", 4, func(w *world) {
		w.reverseRanks()
		w.runOnHosts(patchHosts)
		w.expectStops("n3 n2 n1 n4")
	})
}

func TestRank_Failure(t *testing.T) {
	for name, begin := range map[string]func(*world){"restart": (*world).beginRestart, "patch": func(w *world) { w.beginOnHosts(patchHosts) }} {
		run(t, name, 2, func(w *world) {
			w.reverseRanks()
			w.host("n2").fails["rank"] = always
			begin(w)
			w.finish()
			w.expectText("final state", w.upgrade().Final, "n2: db: rank failed; nothing was changed")
			w.expectStops("")
		})
	}
}
