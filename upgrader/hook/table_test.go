package hook

import (
	"testing"

	"github.com/theseusd/theseus/upgrader/table"
	"github.com/theseusd/theseus/upgrader/table/drawn"
)

func TestTable_MatchesDocs(t *testing.T) {
	drawn.Check(t, "../../docs/dev/state-machine.md", "upgrader/hook", table.Markdown(rows()))
}

func TestTable_Decisions(t *testing.T) {
	for s, want := range map[situation]action{
		{}:                              "",
		{hasTurn: true}:                 "",
		{pending: true, hasTurn: true}:  "",
		{pending: true, hasTurn: false}: runPost,
	} {
		if got := table.Decide(rows(), s); got != want {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
