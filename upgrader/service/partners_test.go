package service

import (
	"errors"
	"testing"

	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

// proxyOf makes db the proxy of web, which has a recipe.
func proxyOf(recipe string) rig.Edit {
	return rig.All(rig.WithWeb, func(r *rig.Rig) {
		r.Services[0].Fronts = []string{"web"}
		r.Services[1].Recipe = recipe
		r.Services[1].Commands = []string{"drain", "undrain"}
	})
}

func TestTakeOut_DrainsCheckedService(t *testing.T) {
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		r.Must(turnOf(r).TakeOut(r.Ctx, agent.Scope{Services: []string{"db"}}))
		return r.Result(turnOf(r).Undrain(r.Ctx))
	}, rig.Cases{
		"Patroni":         {proxyOf("patroni"), "drain, undrain, ok"},
		"another service": {proxyOf(""), "ok"},
	})
}

func TestSettle_WaitsForProxy(t *testing.T) {
	checkCases(t, proxyOf("patroni"), func(r *rig.Rig) string {
		r.Must(r.Journals().WriteService("web", journal.Service{Turn: "t", Undrain: "web"}))
		r.Must(r.Probe("db"))
		r.Must(r.Probe("web"))
		err := turnOf(r).agent.settle(r.Ctx, "web")
		if errors.Is(err, agent.ErrStaysDrained) {
			return "stays drained"
		}
		return r.Result(err)
	}, rig.Cases{
		"a healthy proxy":    {rig.AsIs, "undrain, ok"},
		"an unhealthy proxy": {rig.Sick("db"), "stays drained"},
	})
}
