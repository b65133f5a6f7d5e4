package maintenance

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	. "github.com/theseusd/theseus/upgrader/internal/agent/rig"
)

func checkCases(t *testing.T, base Edit, do func(*Rig) string, each Cases) {
	CheckCases(t, All(maintenanceSetUp, base), do, each)
}

func maintenanceSetUp(r *Rig) {
	task := executor.NewExecutor(r.Config, monitor.New(r.Config), nil).NewTask(r.Picture())
	r.Part = &outage{Outage: &executor.Outage{Task: task, Options: r.Up.Options}}
}

func outageOf(r *Rig) *outage { return r.Part.(*outage) }

func TestMayEnter_OnlyCurrentMaintenance(t *testing.T) {
	own := func(id string) Edit {
		return func(r *Rig) {
			outageOf(r).Maintenance = &model.Maintenance{ID: id, Member: "n1", Step: model.MaintenanceEntering}
		}
	}
	checkCases(t, InMaintenance("n1"), func(r *Rig) string { return r.Result(outageOf(r).mayEnter(r.Ctx, executor.Scope{})) }, Cases{
		"current": {own("m"), "ok"},
		"earlier": {own("earlier"), "retry"},
	})
}
