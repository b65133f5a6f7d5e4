package wiring

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestWatchHost_RefreshesEnabledHost(t *testing.T) {
	disabled := func(r *rig.Rig) { defer r.Lock()(); r.Disabled = true }
	rig.CheckCases(t, rig.AsIs, func(r *rig.Rig) string {
		a := New(r.Config)
		ctx, cancel := context.WithTimeout(r.Ctx, 65*time.Second)
		defer cancel()
		if err := a.WatchHost(ctx); !errors.Is(err, context.DeadlineExceeded) {
			return fmt.Sprint(err)
		}
		return fmt.Sprint(len(r.Calls), " calls, status=", a.Inventory.HostStatus() != nil)
	}, rig.Cases{
		"enabled":        {rig.AsIs, "2 calls, status=true"},
		"disabled":       {disabled, "0 calls, status=false"},
		"disabled later": {func(r *rig.Rig) { time.AfterFunc(10*time.Second, func() { disabled(r) }) }, "2 calls, status=false"},
	})
}
