package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestRollbackAction_WarnsOfMigratedData(t *testing.T) {
	for name, c := range map[string]struct {
		service   string
		migration model.Migration
		migrated  []string
		warns     bool
	}{
		"a service":     {"kv", model.Migration{Name: "m", Phase: model.Migrate}, []string{"m"}, true},
		"not begun":     {"kv", model.Migration{Name: "m", Phase: model.Migrate}, nil, false},
		"offline":       {"kv", model.Migration{Name: "m", Phase: model.Offline}, []string{"m"}, false},
		"Theseus":       {"", model.Migration{Name: "m", Phase: model.Migrate}, []string{"m"}, true},
		"with its undo": {"", model.Migration{Name: "m", Phase: model.Migrate, Undo: true}, []string{"m"}, false},
	} {
		up := &model.Upgrade{Phase: model.PhaseFinished, Migrated: c.migrated,
			Archive: model.Archive{Service: c.service, Migrations: []model.Migration{c.migration}}}
		if c.service != "" {
			up.Archive.Services = []model.ServiceBuild{{Name: c.service}}
		}
		if effect := RollbackAction(ledger.Picture{Runs: []*model.Upgrade{up}}, up).Effect; strings.Contains(effect, "not converted back") != c.warns {
			t.Errorf("%s: %s", name, effect)
		}
	}
}
