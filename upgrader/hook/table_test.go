package hook

import (
	"testing"

	"github.com/theseusd/theseus/upgrader/table"
	"github.com/theseusd/theseus/upgrader/table/drawn"
)

func TestTheTableInTheDocsIsTheOneOfHooks(t *testing.T) {
	drawn.Check(t, "../../docs/dev/state-machine.md", "upgrader/hook", table.Markdown(rows()))
}

func TestThePostHookRunsWhenTheTurnIsOver(t *testing.T) {
	for s, want := range map[situation]action{
		{}:                          "",
		{hasYet: true}:              "",
		{owed: true, hasYet: true}:  "",
		{owed: true, hasYet: false}: runPost,
	} {
		if got := table.Decide(rows(), s); got != want {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
