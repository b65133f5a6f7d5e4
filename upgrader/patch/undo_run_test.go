package patch

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
)

func TestRunUndo_OutlastsHistory(t *testing.T) {
	for _, level := range []int{fsm.IdentityLevel, fsm.Level} {
		inCluster(t, level, func(c *cluster) {
			end := c.turnOf(anyPatch, model.HostWork{Packages: updatesOf("a")})
			c.must(fsm.OpTurnStep, end)
			c.finish()
			for i := range 25 {
				c.must(fsm.OpTurnStep, c.turnOf(anyPatch, model.HostWork{}))
				c.finish()
				if i == 2 && level < fsm.Level {
					c.must(fsm.OpClusterLevel, fsm.ClusterLevel{Before: level, Level: fsm.Level})
				}
			}
			c.ok(c.tryStart(t.Context(), model.HostRun{Patch: true, Undo: true, UndoOf: target.Short(end.ID)}, nil, "eve"))
			if order := c.picture().Default().Archive.Hosts; order.UndoOf != end.ID || fmt.Sprint(order.Only) != "[1]" {
				t.Errorf("from level %d: %+v", level, order)
			}
			c.wantEntries("[a=2]")
		})
	}
}
