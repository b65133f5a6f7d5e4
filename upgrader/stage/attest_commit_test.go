package stage

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// commitRecorder keeps the body of a proposed commit.
type commitRecorder struct {
	nodetest.NoCluster
	fsm.StageCommit
}

func (r *commitRecorder) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	return fsm.Answer{}, json.Unmarshal(c.Body, &r.StageCommit)
}

func TestCommit_DebsPackageHasNoVersions(t *testing.T) {
	a, _, _ := newAttester(t)
	var got commitRecorder
	a.Cluster = &got
	debs := model.Archive{Digest: "ab", Hosts: &model.HostRun{Patch: true, Offline: true}}
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Members: sample.Members(), Staging: &model.Staging{ID: "s", Archive: debs, Exclude: []string{"n3"}}}
	if err := a.commit(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if up := got.Upgrade; up.From != "" || len(up.Members) != 2 || up.Members[0].From+up.Members[0].Image != "" || len(up.Transcript) != 1 {
		t.Errorf("the staged patch has versions of theseusd, or a row for n3: %+v", up)
	}
}
