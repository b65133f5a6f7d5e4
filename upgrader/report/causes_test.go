package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestCauses_LostWayBack(t *testing.T) {
	lost := &model.PatchWait{Cause: "way-back", Why: "no undo of db"}
	up := &model.Upgrade{ID: "r", Runs: 1, Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Members: []model.Progress{{ID: "1", Step: model.StepWaiting, Host: &model.HostWork{Wait: lost}}}}
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: map[string]model.Member{"1": {ID: "1", Name: "n1"}}}
	if got := fmt.Sprint(causesOf(p, p.Default())); !strings.Contains(got, "way-back [n1]  no undo of db") {
		t.Errorf("causes: %s", got)
	}
	choices := Waiting(p, p.Default()).Choices
	if slices.Contains(choices, "wait") || !strings.HasPrefix(choices[0], "theseus run resume r --ignore undo") {
		t.Errorf("choices: %q", choices)
	}
	up.Options.Ignore = []string{model.IgnoreUndo}
	if causes := causesOf(p, p.Default()); len(causes) > 0 || Waiting(p, p.Default()).ForOperator() {
		t.Errorf("the loss is accepted, and the run still waits for %v", causes)
	}
}

// A rollback needs a person only for an unfinished migration of its own package, whose service some host still runs.
func TestCauses_UnfinishedMigrationAfterRollback(t *testing.T) {
	own := model.OwedMigration{Name: "split-names", Service: "shop", Phase: model.Migrate}
	other := model.OwedMigration{Name: "add-index", Service: "shop", Phase: model.Migrate}
	shop := []model.Instance{{Service: "shop"}}
	for name, c := range map[string]struct {
		owed     []model.OwedMigration
		services []model.Instance
		want     []string
	}{
		"no unfinished migration":       {nil, shop, nil},
		"a migration of the package":    {[]model.OwedMigration{other, own}, shop, []string{"unfinished-migration split-names"}},
		"a migration of another one":    {[]model.OwedMigration{other}, shop, nil},
		"the service has been released": {[]model.OwedMigration{own}, nil, nil},
	} {
		up := &model.Upgrade{ID: "r", Runs: 1, Phase: model.PhaseFailed, Back: model.BackDone}
		up.Archive.Migrations = []model.Migration{{Name: own.Name, Service: own.Service, Phase: own.Phase}}
		p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: map[string]model.Member{"1": {ID: "1", Name: "n1", Services: c.services}}}
		p.ServiceData.Owed = c.owed
		var got []string
		for _, cause := range causesOf(p, p.Default()) {
			got = append(got, string(cause.Kind)+" "+cause.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
