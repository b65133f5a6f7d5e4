package report

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// rolledBack returns a picture after a rollback that alice has asked for. n1 and n2 run db.
func rolledBack() ledger.Picture {
	up := &model.Upgrade{ID: "u", Phase: model.PhaseFailed, Back: model.BackDone, Asked: "alice", Runs: 1,
		Archive: model.Archive{Service: "db", Version: "2", Services: []model.ServiceBuild{{Name: "db", Version: "2"}}}}
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: map[string]model.Member{}}
	for _, id := range []string{"n1", "n2"} {
		p.Members[id] = model.Member{ID: id, Name: id, Services: []model.Instance{{Service: "db", Healthy: true}}}
		up.Members = append(up.Members, model.Progress{ID: id, Service: "db", Step: model.StepReverted})
	}
	return p
}

func TestNeedsPerson_OneAnswer(t *testing.T) {
	inMaintenance := func(p *ledger.Picture, age time.Duration) {
		p.Runs = []*model.Upgrade{sample.Rollout()}
		p.Members = sample.Members()
		p.Maintenances = []model.Maintenance{{Member: "n1", Since: model.Stamp(time.Now().Add(-age))}}
	}
	for name, c := range map[string]struct {
		arrange func(*ledger.Picture)
		want    bool
	}{
		"rolled back": {func(*ledger.Picture) {}, false},
		"with an unfinished migration": {func(p *ledger.Picture) {
			p.Default().Archive.Migrations = []model.Migration{{Name: "fill", Service: "db", Phase: model.Migrate}}
			p.ServiceData.Owed = []model.OwedMigration{{Service: "db", Name: "fill", Phase: model.Migrate}}
		}, true},
		"with an instance that stays unhealthy": {func(p *ledger.Picture) {
			p.Default().Members[0].LeftUnhealthy = true
			p.Members["n1"].Services[0].Healthy = false
		}, true},
		"with no healthy instance": {func(p *ledger.Picture) {
			p.Members["n1"].Services[0].Healthy = false
			p.Members["n2"].Services[0].Healthy = false
		}, true},
		"with a call":           {func(p *ledger.Picture) { p.Calls = []model.OperatorCall{{Run: "u"}} }, true},
		"with another's call":   {func(p *ledger.Picture) { p.Calls = []model.OperatorCall{{Run: "v"}} }, false},
		"in an election":        {func(p *ledger.Picture) { p.NoLeader = "there is no leader" }, false},
		"blocked for a moment":  {func(p *ledger.Picture) { inMaintenance(p, 0) }, false},
		"blocked without limit": {func(p *ledger.Picture) { inMaintenance(p, time.Hour) }, true},
	} {
		p := rolledBack()
		c.arrange(&p)
		shown, figures := View(p, p.Default()), FiguresOf(p)
		answers := [...]bool{shown.NeedsOperator, view.Summarize(shown).NeedsYou, figures.Upgrade.Stuck, figures.Runs[0].Stuck}
		if answers != [...]bool{c.want, c.want, c.want, c.want} {
			t.Errorf("%s: the param, the screen and the metrics say %v, want %t", name, answers, c.want)
		}
	}
}
