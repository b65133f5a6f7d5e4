package admin

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// The run's rows name the end of a blackout. The row `next` adds something only if a window opens later.
func TestNextIsRun_Blackout(t *testing.T) {
	const end = "2027-01-07T20:00:00Z"
	o := overview{causes: []view.Cause{{Kind: view.CauseBlackout, Until: end}}}
	for nextAt, want := range map[string]bool{end: true, "2027-01-14T02:00:00Z": false, "": false} {
		if got := o.nextIsRun(model.Patching{NextAt: nextAt}); got != want {
			t.Errorf("with the next step at %q: got %t", nextAt, got)
		}
	}
}
