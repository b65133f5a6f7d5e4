package self

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestAgreedElsewhere(t *testing.T) {
	for name, change := range map[string]func(ledger.Picture){
		"agreed":         func(ledger.Picture) {},
		"a voter":        func(p ledger.Picture) { p.Members["self"] = model.Member{} },
		"another binary": func(p ledger.Picture) { p.Members["other"] = model.Member{Image: "arm64"} },
		"it failed":      func(p ledger.Picture) { p.Default().Members[0].Findings = []string{"different records"} },
		"an earlier run": func(p ledger.Picture) { p.Default().Runs++ },
	} {
		self := model.Member{ID: "self", Image: "old", Observer: true}
		p := ledger.Picture{Members: map[string]model.Member{"self": self, "other": {Image: "old"}},
			Runs: []*model.Upgrade{{Runs: 1, Members: []model.Progress{{ID: "other", Step: model.StepWaiting, Checked: 1}}}}}
		change(p)
		if got := agreedElsewhere(p, p.Default(), self); got != (name == "agreed") {
			t.Errorf("%s: %t", name, got)
		}
	}
}
