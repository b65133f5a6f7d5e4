package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// inOutage returns an upgrade with one offline migration, whose outage is in a stage.
func inOutage(phase model.Phase, stage model.OutageStage, begun bool) *model.Upgrade {
	o := &model.Outage{Package: "shop", Stage: stage, Halted: phase != model.PhaseRolling,
		Instances: []model.OutageInstance{{Held: stage != model.OutageReturned}}}
	if begun {
		o.Begun = []model.Conversion{{Name: "schema"}}
	}
	return &model.Upgrade{ID: "u", Phase: phase, Outage: o, Archive: model.Archive{Service: "shop", Version: "2.0.0",
		Services:   []model.ServiceBuild{{Name: "shop"}},
		Migrations: []model.Migration{{Name: "schema", Phase: model.Offline}}}}
}

func TestMigrations_Outage(t *testing.T) {
	stuck := inOutage(model.PhaseFailed, model.OutageUndoing, true)
	stuck.Back = model.BackFailed
	back := inOutage(model.PhaseFailed, model.OutageReturned, false)
	back.Back = model.BackDone
	for _, c := range []struct {
		up          *model.Upgrade
		state, what string
	}{
		{inOutage(model.PhaseRolling, model.OutageStopping, false), "waiting", "when all instances of the service have"},
		{stuck, "failed", "the data may no longer fit the old version"},
		{inOutage(model.PhaseStaged, model.OutageUndoing, true), "waiting", "shows the ways out"},
		{back, "waiting", "the data fits the previous version"},
	} {
		if r := Migrations(model.Cluster{}, c.up, nil); r.State != c.state || !strings.Contains(r.What, c.what) {
			t.Errorf("got %s: %s; want %s: %s", r.State, r.What, c.state, c.what)
		}
	}
}

// A follower ends at the state "failed", and would miss the way back.
func TestMigrations_OutageOutlivesJob(t *testing.T) {
	job := model.Job{Action: "schema", State: model.JobFailed, Migration: &model.JobMigration{Upgrade: "u"}}
	r := Migrations(model.Cluster{}, inOutage(model.PhaseRolling, model.OutageMigrating, true), []model.Job{job})
	if r.State != "waiting" || !strings.Contains(r.What, "schema has failed") {
		t.Errorf("got %s: %s", r.State, r.What)
	}
}

func TestUnstageAction_Outage(t *testing.T) {
	for want, up := range map[string]*model.Upgrade{
		"the old version of shop starts again": inOutage(model.PhaseRolling, model.OutageBackingUp, false),
		"may end on the new version":           inOutage(model.PhaseRolling, model.OutageMigrating, true),
		"until the old version runs":           inOutage(model.PhaseRolling, model.OutageUndoing, true),
		"shop is still kept from starting":     inOutage(model.PhaseFailed, model.OutageUndoing, true),
	} {
		if got := UnstageAction(up).Effect; !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}
