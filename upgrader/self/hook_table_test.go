package self

import (
	"testing"

	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestHookTable_Decisions(t *testing.T) {
	for s, want := range map[hookSituation]action{
		{}:                              "",
		{hasTurn: true}:                 "",
		{pending: true, hasTurn: true}:  "",
		{pending: true, hasTurn: false}: runPost,
	} {
		if got := rollout.Decide(hookRows(), s); got != want {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
