package control

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestCancel_Refusals(t *testing.T) {
	asked := func(u *model.Upgrade) { u.Rollback = "admin" }
	finished := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	finished.Phase = model.PhaseFinished
	for _, c := range []struct {
		up   *model.Upgrade
		kind model.Kind
		want string
	}{
		{nil, model.NotFound, "no start is scheduled"},
		{finished, model.NotFound, "no start is scheduled"},
		{sample.Rollout(), model.Conflict, "`theseus system upgrade unstage`"},
		{sample.Asking(sample.Rollout(), asked), model.Conflict, "`theseus system upgrade start`"},
		{sample.Asking(sample.FailedWith(model.StepFailed), asked), model.Conflict, "`theseus system upgrade start`"},
		{sample.Reverting("n1"), model.Conflict, "`theseus system upgrade start`"},
	} {
		if err := cancelRefusal(ledger.Picture{Runs: sample.Runs(c.up)}, c.up); model.KindOf(err) != c.kind || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c.up, err)
		}
	}
}
