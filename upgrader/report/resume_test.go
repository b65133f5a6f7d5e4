package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/kind/self"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// What is paused goes on when somebody says so, also when all members are through
// and only the data is left.
func TestAPausedUpgradeWithDataLeftOffersToBeResumed(t *testing.T) {
	p := ledger.Picture{Members: map[string]model.Member{}, Cluster: model.Cluster{Level: fsm.Level}, Upgrade: &model.Upgrade{Phase: model.PhaseFinished,
		Paused: &model.Pause{By: "admin"}, Archive: model.Archive{Migrations: []model.Migration{{Name: "move", Phase: model.Migrate}}}}}
	w := Waiting(p)
	if w == nil || !slices.Contains(w.Choices, ChooseResume) || slices.Contains(w.Choices, self.Kind.Choices.Complete) ||
		!strings.Contains(w.What, "paused by admin") || !strings.Contains(w.What, "move has not run yet") {
		t.Errorf("it waits for %+v", w)
	}
}
