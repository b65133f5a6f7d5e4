package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// A paused upgrade can be resumed even if only migrations are left.
func TestWaiting_PausedWithMigrations(t *testing.T) {
	p := ledger.Picture{Members: map[string]model.Member{}, Cluster: model.Cluster{Level: fsm.Level}, Runs: []*model.Upgrade{{Phase: model.PhaseFinished,
		Paused: &model.Pause{By: "admin"}, Archive: model.Archive{Migrations: []model.Migration{{Name: "move", Phase: model.Migrate}}}}}}
	w := Waiting(p, p.Default())
	if w == nil || !slices.Contains(w.Options, offer("theseus system upgrade resume", "")) || slices.Contains(w.Options, kind.Self.Choices.Complete) ||
		!strings.Contains(w.What, "paused by admin") || !strings.Contains(w.What, "move has not run yet") {
		t.Errorf("Waiting = %+v", w)
	}
}
