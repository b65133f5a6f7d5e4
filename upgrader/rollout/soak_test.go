package rollout

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// Each leader continues from the recorded soak time, on its own clock (S7).
func TestSoak_TimerSurvivesLeaderChange(t *testing.T) {
	const soak, term = 30 * time.Minute, 7 * time.Minute
	up := sample.Asking(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) { u.Phase, u.Options.Soak = model.PhaseFinished, soak })
	s := upgraded("n1", "n1", "n2", "n3").leading().floor("1.1.0")
	var c Clock
	for lasted, recorded := time.Duration(0), 0; lasted < 2*soak; lasted += time.Second {
		if lasted%term == 0 {
			c = Clock{} // a new leader
		}
		s.Soaked = Soaked(&c, up, time.Unix(0, 0).Add(lasted))
		switch a := Next(up, s); a.Op {
		case fsm.OpUpgradeSoak:
			up.Soaked = a.Body.(fsm.UpgradeSoak).Passed
			recorded++
		case fsm.OpUpgradeComplete:
			if lasted < soak || lasted > soak+soak/20*(soak/term+1) || recorded > 20 {
				t.Errorf("completed after %s, recorded %d times", lasted, recorded)
			}
			return
		case "":
		default:
			t.Fatalf("unexpected command %s", a.Op)
		}
	}
	t.Errorf("never completed, %s of %s are on record", up.Soaked, soak)
}
