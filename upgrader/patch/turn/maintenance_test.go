package turn

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func checkMaintenance(t *testing.T, base rig.Edit, do func(*rig.Rig) string, each rig.Cases) {
	rig.CheckCases(t, rig.All(maintenanceSetUp, base), do, each)
}

func maintenanceSetUp(r *rig.Rig) {
	task := agent.NewExecutor(r.Config, agent.New(r.Config), nil).NewTask(r.Picture(), r.Up)
	r.Part = &outage{Outage: &agent.Outage{Task: task, Options: r.Up.Options}}
}

func outageOf(r *rig.Rig) *outage { return r.Part.(*outage) }

func TestMayEnter_OnlyCurrentMaintenance(t *testing.T) {
	own := func(id string) rig.Edit {
		return func(r *rig.Rig) {
			outageOf(r).Maintenances = []model.Maintenance{{ID: id, Member: "n1", Step: model.MaintenanceEntering}}
		}
	}
	checkMaintenance(t, rig.InMaintenance("n1"), func(r *rig.Rig) string { return r.Result(outageOf(r).mayEnter(r.Ctx, agent.Scope{})) }, rig.Cases{
		"current": {own("m"), "ok"},
		"earlier": {own("earlier"), "retry"},
	})
}
