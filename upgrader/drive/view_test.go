package drive

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestSee_NewLeaderContinuesWave(t *testing.T) {
	up := &model.Upgrade{Phase: model.PhaseRolling,
		Members:   []model.Progress{{ID: "o1", Step: model.StepProbation}, {ID: "o2", Step: model.StepProbation}},
		Turn:      &model.Turn{Member: "o1", Wave: 1, ProbationAt: 60 * time.Second},
		MoreTurns: []model.Turn{{Member: "o2", Wave: 1, ProbationAt: 75 * time.Second}}}
	for recorded, want := range map[model.Wait]time.Duration{
		{}:                                     75 * time.Second,
		{For: "wave 1"}:                        75 * time.Second,
		{For: "wave 1", Passed: time.Hour}:     time.Hour,
		{For: "other wait", Passed: time.Hour}: 75 * time.Second,
	} {
		d := newDriver(fakePeers{})
		d.Now = func() time.Time { return time.Time{} }
		up.Wait = recorded
		if got := d.See(ledger.Picture{Runs: []*model.Upgrade{up}}, up).Waited; got != want {
			t.Errorf("with the record %+v, the wave has lasted for %s, want %s", recorded, got, want)
		}
	}
}
