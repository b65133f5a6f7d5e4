package agent

import (
	"testing"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/store/fsm"
)

func TestRunOnce_ChoosesHost(t *testing.T) {
	none := all(breaks("once on n1"), breaks("once on n2"))
	checkCases(t, asIs, func(r *rig) string {
		r.must(r.turn.runOnce(r.ctx, onceCommand{"db", manifest.Unprepare, "new"}))
		return r.turn.outcome.Body.(fsm.ServicePrepare).Note
	}, cases{
		"the first by name":     {asIs, "n1: ran unprepare of db"},
		"one with the new tree": {func(r *rig) { r.peer.Image = "new" }, "n2: ran unprepare of db"},
		"a healthy one":         {all(onNewTree, sick("db")), "n2: ran unprepare of db"},
		"one with the service":  {all(sick("db"), peerLacksDB), "n1: ran unprepare of db"},
		"none can run it":       {none, "unprepare is retried: db on n1: unprepare could not be run: no helper"},
	})
}
