//lint:file-ignore SA1019 the deprecated fields of drive.Config must keep working

package upgrader

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

type follower struct{ drive.Cluster }

func (follower) Leading() bool    { return false }
func (follower) Voters() []string { return []string{"n1", "n2", "n3"} }

func TestDrive_DeprecatedEffects(t *testing.T) {
	p := ledger.Picture{Upgrade: sample.Rollout(), Members: sample.Members()}
	p.Upgrade.Turn = &model.Turn{Member: "n1", Attempt: 1}
	armed, effects := 0, map[rollout.Effect]drive.Effect{}
	d := drive.New(drive.Config{Self: p.Members["n1"], Cluster: follower{}, Busy: func(time.Duration) {}, Now: func() time.Time { return time.Unix(0, 0) },
		Armed: func(string) int { return armed }, Effects: func() map[rollout.Effect]drive.Effect { return effects }})

	if _, err := d.Drive(t.Context(), p); !errors.Is(err, drive.ErrNoEffect) {
		t.Errorf("without the effect: got %v, want ErrNoEffect", err)
	}
	effects[rollout.Arm] = drive.Effect{Do: func(context.Context, ledger.Picture, string) error { armed = 1; return nil }}
	if _, err := d.Drive(t.Context(), p); err != nil || d.See(p).Armed != 1 {
		t.Errorf("with the effect: armed for attempt %d, error %v", d.See(p).Armed, err)
	}
}
