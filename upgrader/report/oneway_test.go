package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestWaiting_OffersResync(t *testing.T) {
	const resync, back = "make an empty file named resync in the data directory of n2", "theseus system upgrade rollback"
	for name, c := range map[string]struct {
		change func(*model.Upgrade, map[string]model.Member)
		first  string
	}{
		"only the canary is upgraded":    {func(*model.Upgrade, map[string]model.Member) {}, resync},
		"a rollback has failed":          {func(u *model.Upgrade, _ map[string]model.Member) { u.Back = model.BackFailed }, resync},
		"another member is upgraded too": {func(_ *model.Upgrade, m map[string]model.Member) { sample.OnNewImage(m, "n3", "x") }, "theseus system upgrade start"},
		"the canary passed":              {func(u *model.Upgrade, _ map[string]model.Member) { u.Proof.Findings = nil }, "theseus system upgrade start"},
	} {
		u, members := sample.Proved(sample.Done(sample.Rollout(), "n2"), "n2: cannot be rolled back to 1.0.0"), sample.Members()
		u.Phase = model.PhaseFailed
		sample.OnNewImage(members, "n2", "x")
		c.change(u, members)
		choices := Waiting(ledger.Picture{Runs: []*model.Upgrade{u}, Members: members}, u).Choices
		if !strings.HasPrefix(choices[0], c.first) || !strings.Contains(strings.Join(choices, "\n"), back) {
			t.Errorf("%s: %q, want %q first", name, choices, c.first)
		}
	}
}
