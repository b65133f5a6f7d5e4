package notify

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestTurnsIn_EveryRunAndMaintenance(t *testing.T) {
	older := &model.Upgrade{Turn: &model.Turn{Member: "n1"}, Members: []model.Progress{{ID: "n1", Step: model.StepLeaving}}}
	p := ledger.Picture{Runs: []*model.Upgrade{{}, older},
		Maintenances: []model.Maintenance{{Member: "n2"}, {Member: "n3"}}}
	if got := turnsIn(p); len(got) != 3 {
		t.Errorf("got %v", got)
	}
}

func TestSurvey_FailingUnprepare(t *testing.T) {
	for failure, want := range map[string]state{"": good, "exit status 1": bad} {
		p := ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1", Services: []model.Instance{{Service: "db", Healthy: true}}}},
			Preparations: []model.Preparation{{Service: "db", Member: "n1", Step: model.PreparationUndoing, Failure: failure}}}
		all := survey(p, []model.Peer{{ConsensusID: "n1"}}, false, nil)
		if got := all[troubleSubject{kind: model.NoticeServiceDrift, service: "db", member: "n1"}]; got.state != want {
			t.Errorf("with the failure %q: %+v", failure, got)
		}
	}
}
