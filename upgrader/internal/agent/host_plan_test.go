package agent

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestPlan_NamesFrontedServices(t *testing.T) {
	checkCases(t, all(patches, withWeb, func(r *rig) { r.services[1].Fronts = []string{"db"} }), func(r *rig) string {
		p, err := r.Agent.plan(r.ctx, "", model.HostRun{Patch: true})
		r.must(err)
		return fmt.Sprint(p.Fronted)
	}, cases{
		"the front restarts": {func(r *rig) { r.needs.Restart = []string{"web"} }, "[db]"},
		"it keeps running":   {func(r *rig) { r.needs.Restart = nil }, "[]"},
	})
}

func TestDescribeChanges_CountsMany(t *testing.T) {
	if got := describeChanges(model.HostRun{Patch: true}, make([]model.PackageChange, 90)); got != "; changed packages: 90" {
		t.Errorf("got %q", got)
	}
}
