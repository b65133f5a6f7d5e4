package run

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report/view"
)

func TestScreen_PastRunThatNeedsPerson(t *testing.T) {
	for _, needed := range []bool{false, true} {
		run := view.Run{Past: true, Status: "failed", RollBack: model.BackDone, AskedBy: "ann", NeedsOperator: needed}
		s := screenOf(run)
		if strings.Contains(s.Next, "theseus status") != needed {
			t.Errorf("with needs-operator %t, the next step is %q", needed, s.Next)
		}
	}
}
