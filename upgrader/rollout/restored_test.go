package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

// A member that was restored to a rolled-back build may be elected before that build is replaced.
func TestMinLeaderVersion_LeaderOnRolledBackBuild(t *testing.T) {
	for name, c := range map[string]struct {
		up   model.Upgrade
		want bool
	}{
		"upgrade to its version": {model.Upgrade{Phase: model.PhaseRolling, Archive: model.Archive{Version: "1.1.0"}}, true},
		"upgrade to a patch":     {model.Upgrade{Phase: model.PhaseRolling, Archive: model.Archive{Version: "1.0.1"}}, false},
		"rollback on record":     {model.Upgrade{Phase: model.PhaseFailed, Back: model.BackDone, Archive: model.Archive{Version: "1.1.0"}}, false},
	} {
		if got := aboveFloor(Look(&c.up, Observed{Version: "1.1.0", Gate: "1.0.0", Floor: "1.0.0"})); got != c.want {
			t.Errorf("%s: the floor moves: %t", name, got)
		}
	}
}
