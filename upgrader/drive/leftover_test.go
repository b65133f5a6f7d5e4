package drive

import (
	"context"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// proposals is a cluster that notes the commands that it is given.
type proposals struct {
	fakePeers
	ops []fsm.Op
}

func (p *proposals) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	p.ops = append(p.ops, c.Op)
	return fsm.Answer{}, nil
}

// idleSubject is prepared for no turn.
type idleSubject struct{ Subject }

func (idleSubject) Prepared(*model.Upgrade) int { return 0 }

func TestDrive_ContractBesideHostRun(t *testing.T) {
	release := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index)
	release.Completed = true
	patch := &model.Upgrade{ID: "patch", Phase: model.PhaseFinished, Completed: true, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	cluster := &proposals{}
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.1.0", Level: fsm.Level}, Runs: []*model.Upgrade{patch}, Release: release}
	d := newDriver(cluster)
	d.Services = idleSubject{}

	_, err := d.Drive(t.Context(), p)

	if err != nil || len(cluster.ops) != 1 || cluster.ops[0] != fsm.OpJobMigrate {
		t.Errorf("proposed %v: %v", cluster.ops, err)
	}
}
