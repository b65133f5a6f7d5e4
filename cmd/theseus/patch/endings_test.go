package patch

import (
	"flag"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/endings"
)

var update = flag.Bool("update", false, "write the golden files")

// The test is in this package because it knows all kinds of run.
func TestEndings_Screens(t *testing.T) {
	endings.Each(t, func(t *testing.T, name string, e endings.Ending[ledger.Picture]) {
		e.Picture.Calls = e.Patching.Calls
		profile := report.Profile(e.Picture, e.Picture.Default())
		profile.Params["calls"] = e.Patching.Calls
		screen := rendered(t, "table", run.WhyTable, profile)
		endings.WantGolden(t, name, screen, *update)
		endings.WantOneScreen(t, screen)
		if len(e.Approval.Updates) == 0 {
			return
		}
		list := rendered(t, "table", table.Of(writeApprovalList), e.Approval)
		endings.WantGolden(t, name+"-list", list, *update)
		for _, u := range e.Approval.Updates {
			if !strings.Contains(list, "\n"+u.Source+" ") {
				t.Errorf("the list lacks %s", u.Source)
			}
		}
	})
}
