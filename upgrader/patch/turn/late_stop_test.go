package turn

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestHostInstall_LateOrEarly(t *testing.T) {
	affected := func(r *rig.Rig) { r.Needs.Restart = []string{"db"} }
	late := func(r *rig.Rig) { r.Needs.Late = []string{"db"} }
	checkCases(t, patches, func(r *rig.Rig) string {
		r.Must(turnOf(r).look(r.Ctx))
		return r.Result(turnOf(r).install(r.Ctx))
	}, rig.Cases{
		"late":                   {rig.All(affected, late), "shield [db], ok"},
		"unaffected":             {late, "ok"},
		"only for the reboot":    {rig.All(late, rebootNeed(model.NeedYes)), "shield [db], ok"},
		"early":                  {affected, "stop db, ok"},
		"stopped by release 1.4": {rig.All(affected, late, stoppedDB), "stop db, ok"},
		"unhealthy":              {rig.All(affected, late, rig.Sick("db"), rig.Ignores(model.IgnoreUnhealthy)), "stop db, ok"},
	})
}

func TestPrepareLateStop_RepeatsPassingDrain(t *testing.T) {
	checkCases(t, patches, func(r *rig.Rig) string {
		j := &turnOf(r).Journal
		j.Drained = []string{"db"}
		j.Shield.Services = []string{"db"}
		r.Must(turnOf(r).prepareLateStop(r.Ctx))
		return strings.Join(j.Drained, " ")
	}, rig.Cases{"it lasts": {rig.AsIs, "db"}, "a checkpoint": {func(r *rig.Rig) { r.Services[0].Recipe = "postgresql" }, ""}})
}
