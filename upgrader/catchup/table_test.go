package catchup

import (
	"testing"

	"github.com/theseusd/theseus/upgrader/table"
	"github.com/theseusd/theseus/upgrader/table/drawn"
)

func TestTheTableInTheDocsIsTheOneOfAStoppedStore(t *testing.T) {
	drawn.Check(t, "../../docs/dev/state-machine.md", "upgrader/catchup", table.Markdown(rows()))
}

func TestWhatAMemberDoesWhoseStoreHasStopped(t *testing.T) {
	for s, want := range map[situation]action{
		{}:                              takeRelease,
		{full: "too full"}:              takeRelease,
		{skipped: true}:                 skipToo,
		{skipped: true, person: true}:   leaveIt,
		{disk: true}:                    beginAnew,
		{disk: true, full: "too full"}:  waitForRoom,
		{person: true}:                  leaveIt,
		{person: true, disk: true}:      leaveIt,
		{replaced: true}:                takeRecords,
		{replaced: true, full: "a bit"}: takeRecords,
	} {
		if got := table.Decide(rows(), s); got != want {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
