package services

import (
	"errors"
	"testing"

	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

// proxyOf makes db the proxy of web, which has a recipe.
func proxyOf(recipe string) Edit {
	return All(WithWeb, func(r *Rig) {
		r.Services[0].Fronts = []string{"web"}
		r.Services[1].Recipe = recipe
		r.Services[1].Commands = []string{"drain", "undrain"}
	})
}

func TestTakeOut_DrainsCheckedService(t *testing.T) {
	checkCases(t, AsIs, func(r *Rig) string {
		r.Must(turnOf(r).TakeOut(r.Ctx, executor.Scope{Services: []string{"db"}}))
		return r.Result(turnOf(r).Undrain(r.Ctx))
	}, Cases{
		"Patroni":         {proxyOf("patroni"), "drain, undrain, ok"},
		"another service": {proxyOf(""), "ok"},
	})
}

func TestSettle_WaitsForProxy(t *testing.T) {
	checkCases(t, proxyOf("patroni"), func(r *Rig) string {
		r.Must(r.Journals().WriteService("web", journal.Service{Turn: "t", Undrain: "web"}))
		r.Must(r.Probe("db"))
		r.Must(r.Probe("web"))
		err := turnOf(r).agent.settle(r.Ctx, "web")
		if errors.Is(err, monitor.ErrStaysDrained) {
			return "stays drained"
		}
		return r.Result(err)
	}, Cases{
		"a healthy proxy":    {AsIs, "undrain, ok"},
		"an unhealthy proxy": {Sick("db"), "stays drained"},
	})
}
