package drive

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

type willingSubject struct{ Subject }

func (willingSubject) Do(context.Context, ledger.Picture, rollout.Action) error { return nil }

func TestStagger_EndsWithoutEarlierMembers(t *testing.T) {
	up, now := &model.Upgrade{Runs: 1}, time.Now()
	for i := range 20 {
		up.Members = append(up.Members, model.Progress{ID: strconv.Itoa(i)})
	}
	d := New(Config{Self: model.Member{ID: "10"}, Daemon: willingSubject{}, Busy: func(time.Duration) {}, Now: func() time.Time { return now }})
	for phase, effect := range map[model.Phase]rollout.Effect{model.PhaseChecking: rollout.Check, model.PhaseVerifying: rollout.Verify} {
		up.Phase = phase
		for i, want := range []error{ErrPending, ErrPending, nil} {
			if err := d.do(t.Context(), rollout.Action{Do: effect}, ledger.Picture{Upgrade: up}); !errors.Is(err, want) {
				t.Errorf("%s, after %d s: got %v, want %v", phase, 25*i, err, want)
			}
			now = now.Add(25 * time.Second)
		}
	}
}
