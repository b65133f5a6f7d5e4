package upgrader

import (
	"context"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// A shutdown interrupts trial runs and attestations. That must not be recorded as a bad build or package.
func TestShutdown_RecordsNoFailure(t *testing.T) {
	c := newFleet(t, "", "n1")
	u := c.members["n1"].up
	u.Daemon.Candidate.Self.Image = "sha256:old"
	stopped, stop := context.WithCancel(t.Context())
	stop()
	c.done(fsm.OpUpgradeRun, fsm.UpgradeStart{ID: stagedID, Members: c.look("n1").Default().Members})

	if err := u.Daemon.Candidate.Check(stopped, c.look("n1").Default()); err == nil {
		t.Error("an interrupted trial run returned no error")
	}
	p := c.look("n1")
	p.Staging = &model.Staging{ID: "s", Archive: p.Default().Archive, Sealed: true, Answers: map[string]model.Vote{"n1": {}}}
	if _, err := u.attester.Attend(stopped, p); err == nil {
		t.Error("an interrupted attestation returned no error")
	}
	if row := c.look("n1").Default().Member("n1"); row.Checked != 0 || len(row.Findings) > 0 {
		t.Errorf("the record says %+v", row)
	}
	if err := u.Daemon.Candidate.Check(t.Context(), c.look("n1").Default()); err != nil {
		t.Fatal(err)
	}
	if row := c.look("n1").Default().Member("n1"); row.Checked == 0 || len(row.Findings) == 0 {
		t.Errorf("the repeated trial run has no findings: %+v", row)
	}
}
