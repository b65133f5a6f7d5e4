package report

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// A rollback that cannot revert one member would leave two versions.
func TestRefuseRollback_LostBinary(t *testing.T) {
	up := sample.Went(sample.Rollout(), "n1", "n2", "n3")
	up.Phase, up.Options.Hold, up.From = model.PhaseFinished, true, "1.0.0"
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Runs: []*model.Upgrade{up}, Members: sample.Upgraded("n1", "n2", "n3")}
	if err := RefuseRollback(p, p.Default()); err != nil || !slices.Contains(Waiting(p, p.Default()).Options, kind.Self.Choices.Rollback) {
		t.Fatalf("with every binary kept: %v", err)
	}
	m := p.Members["n2"]
	m.Issues = []string{rollout.Unkept(errors.New("/opt/.theseusd.previous is missing"))}
	p.Members["n2"] = m
	err := RefuseRollback(p, p.Default())
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "n2 has lost its previous binary: restore the file") {
		t.Errorf("%v", err)
	}
	if slices.Contains(Waiting(p, p.Default()).Options, kind.Self.Choices.Rollback) {
		t.Error("a rollback is offered")
	}
	if issues := Issues(p, p.Default()); len(issues) != 1 || !strings.Contains(issues[0], "n2: cannot be rolled back: /opt/.theseusd.previous is missing") {
		t.Errorf("%q", issues)
	}
	m.Version, m.Image = "1.0.0", sample.OldImage // reverted already, but the issue is not cleared yet
	p.Members["n2"] = m
	if err := RefuseRollback(p, p.Default()); err != nil {
		t.Errorf("when n2 has nothing to revert: %v", err)
	}
}
