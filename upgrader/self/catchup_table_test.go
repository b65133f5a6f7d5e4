package self

import (
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestTable_MatchesDocs(t *testing.T) {
	drawn.Check(t, "../../docs/dev/state-machine.md", "upgrader/self", rollout.Markdown(catchupRows()))
}

func TestCatchupTable_Decisions(t *testing.T) {
	for s, want := range map[catchupSituation]action{
		{}:                              takeRelease,
		{full: "too full"}:              takeRelease,
		{skipped: true}:                 skipToo,
		{skipped: true, operator: true}: waitForOperator,
		{disk: true}:                    restart,
		{disk: true, full: "too full"}:  waitForSpace,
		{operator: true}:                waitForOperator,
		{operator: true, disk: true}:    waitForOperator,
		{replaced: true}:                resync,
		{replaced: true, full: "a bit"}: resync,
	} {
		if got := rollout.Decide(catchupRows(), s); got != want {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
