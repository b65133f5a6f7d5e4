package turn

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestNoteDown_DefersOnlyForQuorum(t *testing.T) {
	downEverywhere := func(r *rig.Rig) {
		turnOf(r).order.Undo = true
		turnOf(r).needs = r.Needs
		r.Members["n2"].Services[0].Healthy = false
		r.Up.Members[1].Host = &model.HostWork{Packages: []model.PackageChange{{Name: "db"}}}
	}
	recipe := func(name string) rig.Edit { return func(r *rig.Rig) { r.Services[0].Recipe = name } }
	checkCases(t, rig.All(patches, rig.Ignores("unhealthy"), rig.Sick("db"), rig.PeerAt(model.StepWaiting), downEverywhere), func(r *rig.Rig) string {
		r.Must(turnOf(r).noteDown(r.Ctx))
		_, err := turnOf(r).Observe(r.Ctx, false)
		return fmt.Sprint(turnOf(r).Journal.Deferred, " ", r.Result(err))
	}, rig.Cases{
		"no recipe":     {rig.AsIs, "[db] ok"},
		"etcd":          {recipe("etcd"), "[db] ok"},
		"pgbouncer":     {recipe("pgbouncer"), "[] ok"},
		"the last host": {rig.All(recipe("pgbouncer"), rig.PeerAt(model.StepDone)), "[] failure"},
	})
}
