package hook

import (
	"testing"

	"github.com/theseusd/theseus/upgrader/table"
)

func TestHookTable_Decisions(t *testing.T) {
	for s, want := range map[hookSituation]action{
		{}:                              "",
		{hasTurn: true}:                 "",
		{pending: true, hasTurn: true}:  "",
		{pending: true, hasTurn: false}: runPost,
	} {
		if got := table.Decide(hookRows(), s); got != want {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
