package trouble

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestTurnsIn_EveryRunAndMaintenance(t *testing.T) {
	older := &model.Upgrade{Turn: &model.Turn{Member: "n1"}, Members: []model.Progress{{ID: "n1", Step: model.StepLeaving}}}
	p := ledger.Picture{Upgrade: &model.Upgrade{}, Others: []*model.Upgrade{older},
		Maintenance: &model.Maintenance{Member: "n2"}, MoreMaintenances: []model.Maintenance{{Member: "n3"}}}
	if got := turnsIn(p); len(got) != 3 {
		t.Errorf("got %v", got)
	}
}
