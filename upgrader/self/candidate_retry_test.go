package self

import (
	"context"
	"encoding/json"
	"errors"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// leaderless remembers the last proposal, and commits none.
type leaderless struct {
	nodetest.NoCluster
	last fsm.UpgradeChecked
}

func (l *leaderless) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	return fsm.Answer{}, errors.Join(errors.New("no leader"), json.Unmarshal(c.Body, &l.last))
}

func TestCheck_OneTrialRunPerRun(t *testing.T) {
	cluster := &leaderless{}
	e := &Examiner{Node: &node.Node{Self: model.Member{ID: "n1", Image: "new", Version: "1.1.0"}, Cluster: cluster}}
	for _, step := range []struct {
		run      int
		version  string // a trial run fails unless this is the member's
		findings int
	}{{1, "1.1.0", 0}, {1, "9.9.9", 0}, {2, "9.9.9", 1}} {
		cluster.last = fsm.UpgradeChecked{}
		up := &model.Upgrade{ID: "u", Runs: step.run, Archive: model.Archive{Version: step.version, Images: map[string]string{"": "new"}}}
		if err := e.Check(t.Context(), up); err == nil || cluster.last.Run != step.run || len(cluster.last.Findings) != step.findings {
			t.Errorf("%+v: proposed %+v: %v", step, cluster.last, err)
		}
	}
}
