package drive

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout"
)

type willingSubject struct{ Subject }

func (willingSubject) Do(context.Context, ledger.Picture, *model.Upgrade, rollout.Action) error {
	return nil
}

func TestQueue_FollowsProgress(t *testing.T) {
	for name, c := range map[string]struct {
		first, every int // from the member first on, one finishes every so many seconds
		after        int // seconds before any finishes
		want         int // when member 30 begins
	}{
		"fast":          {0, 1, 0, 27},
		"slow":          {0, 10, 0, 270},
		"four are down": {4, 1, 15, 15 + 23},
		"all are down":  {0, 1, 1000, 7 * 15},
	} {
		now := time.Now()
		d := New(Config{Node: &node.Node{Self: model.Member{ID: "30"}, Loop: nodetest.NoLoop{}}, Daemon: willingSubject{}})
		d.Now = func() time.Time { return now }
		for phase, effect := range map[model.Phase]rollout.Effect{model.PhaseChecking: rollout.Check, model.PhaseVerifying: rollout.Verify} {
			up := &model.Upgrade{Runs: 1, Phase: phase}
			for i := range 40 {
				up.Members = append(up.Members, model.Progress{ID: strconv.Itoa(i)})
			}
			second := 0
			for errors.Is(d.do(t.Context(), rollout.Action{Do: effect}, ledger.Picture{Runs: []*model.Upgrade{up}}, up), ErrPending) {
				second++
				now = now.Add(time.Second)
				for i := range (second - c.after) / c.every {
					up.Members[c.first+i].Checked = 1
					up.Members[c.first+i].Verified = true
				}
			}
			if second != c.want {
				t.Errorf("%s, %s: it begins after %d s, want %d", name, phase, second, c.want)
			}
		}
	}
}
