package control

import (
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/testrecords"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// A lost previous binary must not prevent a start: if a rollback is impossible, starting again is the only
// way out.
func TestPreflight_IgnoresLostPreviousBinary(t *testing.T) {
	r := new(round)
	m := model.Member{Issues: []string{rollout.Unkept(errors.New("the file is missing")), "its log cannot be written"}}
	if found := r.recordFindings(m); len(found) != 1 || found[0].Name != preflight.Issues || found[0].What != m.Issues[1] {
		t.Errorf("%+v", found)
	}
	if len(m.Issues) != 2 {
		t.Error("the issues of the record were changed")
	}
}

// A member that returns an error is running, so the advice must not be to start it.
func TestPreflight_UnhealthyMemberNotReportedAsDown(t *testing.T) {
	r, m := new(round), model.Member{Name: "n2", Raft: "n2:8093"}
	for err, want := range map[error]string{
		errors.New("connection refused"): "n2: does not answer on n2:8093: connection refused: start it; or leave it out with --exclude n2,",
		model.Problemf(model.Unavailable, "it cannot write to its log: no space left on device"): "n2: is not healthy: it cannot write to its log: no space left on device: fix that; or leave it out with --exclude n2,",
	} {
		if got := r.unreachableFinding(m, err).String(); !strings.HasPrefix(got, want) {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestPreflight_NamesDroppedTask(t *testing.T) {
	before := &model.Upgrade{ID: "before", Phase: model.PhaseFinished, Completed: true,
		Archive: model.Archive{Version: "1.1.0", Migrations: []model.Migration{{Name: "tidy", Phase: model.Task}}}}
	r := &round{checker: &Checker{Node: &node.Node{Records: testrecords.New(t, fsm.Level)}}}
	r.Release, r.Upgrade = before, &model.Upgrade{ID: "next"}
	found, err := r.checkLeftoverMigrations()
	if err != nil || len(found) != 1 || found[0].Severity != model.Soft || !strings.Contains(found[0].What, "tidy") {
		t.Errorf("found %+v: %v", found, err)
	}
}
