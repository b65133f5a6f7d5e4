package patching

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

func TestNoteDown_DefersOnlyForQuorum(t *testing.T) {
	downEverywhere := func(r *Rig) {
		turnOf(r).order.Undo = true
		turnOf(r).needs = r.Needs
		r.Members["n2"].Services[0].Healthy = false
		r.Up.Members[1].Host = &model.HostWork{Packages: []model.PackageChange{{Name: "db"}}}
	}
	recipe := func(name string) Edit { return func(r *Rig) { r.Services[0].Recipe = name } }
	checkCases(t, All(patches, Ignores("unhealthy"), Sick("db"), PeerAt(model.StepWaiting), downEverywhere), func(r *Rig) string {
		r.Must(turnOf(r).noteDown(r.Ctx))
		_, err := turnOf(r).Observe(r.Ctx, false)
		return fmt.Sprint(turnOf(r).Journal.Deferred, " ", r.Result(err))
	}, Cases{
		"no recipe":     {AsIs, "[db] ok"},
		"etcd":          {recipe("etcd"), "[db] ok"},
		"pgbouncer":     {recipe("pgbouncer"), "[] ok"},
		"the last host": {All(recipe("pgbouncer"), PeerAt(model.StepDone)), "[] failure"},
	})
}
