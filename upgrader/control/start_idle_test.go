package control

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestRefuseOpen_Remedy(t *testing.T) {
	for phase, want := range map[model.Phase]string{
		model.PhaseFailed:   "`theseus system upgrade unstage`, and repeat this command",
		model.PhaseRolling:  "wait for its end",
		model.PhaseFinished: "complete it",
		model.PhaseStaged:   "start it",
	} {
		for _, restart := range []bool{true, false} {
			if err := RefuseOpen(&model.Upgrade{Phase: phase, Archive: model.Archive{Restart: restart}}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", phase, err, want)
			}
		}
	}
}
