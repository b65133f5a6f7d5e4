package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// idleCluster returns a cluster with no upgrade.
func idleCluster(ids ...string) ledger.Picture {
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Members: map[string]model.Member{}}
	for _, id := range ids {
		p.Members[id] = model.Member{ID: id, Name: "name-of-" + id, Version: "1.0.0", Image: "sha256:new", Platform: "linux/amd64"}
	}
	return p
}

func TestVerification_MigrationUnderWay(t *testing.T) {
	for name, c := range map[string]struct {
		migrated  []string
		completed bool
		want      string // the migration of the finding
	}{
		"in the background":         {migrated: []string{sample.Index}, want: sample.Form},
		"contract is not due":       {migrated: []string{sample.Index, sample.Form}},
		"contract after completion": {migrated: []string{sample.Index, sample.Form}, completed: true, want: sample.Tidy},
		"all done":                  {migrated: []string{sample.Index, sample.Form, sample.Tidy}, completed: true},
	} {
		p := idleCluster()
		p.Runs = []*model.Upgrade{sample.Bringing(model.PhaseFinished, c.migrated...)}
		p.Default().Completed = c.completed
		r := newVerification(&Verifier{}, p).done()
		if r.OK != (c.want == "") || !strings.Contains(fmt.Sprint(r.Findings), c.want) {
			t.Errorf("%s: %+v", name, r.Findings)
		}
	}
}

func TestCheckVersion_AgainstRelease(t *testing.T) {
	p := idleCluster("n1", "n2", "n3")
	row := func(id string, step model.Step) model.Progress {
		return model.Progress{ID: id, Step: step, Image: "sha256:old"}
	}
	p.Runs = []*model.Upgrade{{Phase: model.PhaseFinished, Archive: model.Archive{Digest: "ab", Version: "1.1.0",
		Images: map[string]string{"linux/amd64": "sha256:new"}}, Members: []model.Progress{row("n1", model.StepDone), row("n2", model.StepDone), row("n3", model.StepExcluded)}}}
	v := newVerification(&Verifier{}, p)
	for id, s := range map[string]Standing{
		"n1": {Health: peer.Health{Image: "sha256:new"}, Version: "1.1.0"},
		"n2": {Health: peer.Health{Image: "sha256:rebuilt"}, Version: "1.1.0"},
		"n3": {Health: peer.Health{Image: "sha256:old"}, Version: "1.0.0"},
	} {
		v.checkVersion(p.Members[id], s)
	}
	r := v.done()
	if len(r.Findings) != 2 || r.Findings[0].Name != model.FindingImage || r.Findings[1].Name != model.FindingVersion ||
		!strings.Contains(r.Findings[1].Remedy, "left out") {
		t.Errorf("%+v", r.Findings)
	}
	if r.Version != "1.1.0" || r.Archive != "sha256:ab" || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "not completed") {
		t.Errorf("%+v", r)
	}
}
