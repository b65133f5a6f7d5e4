package turn

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/upgrader/agent/rig"
)

func TestSaveWithRoot_RetriesAfterPause(t *testing.T) {
	fails := func(err error) rig.Edit { return func(r *rig.Rig) { r.Errs["keep note"] = err } }
	rig.CheckCases(t, rig.AsIs, func(r *rig.Rig) string {
		k := NewBaselineKeeper(r.Config)
		var saved []bool
		for _, pause := range []time.Duration{0, time.Second, time.Minute} {
			time.Sleep(pause)
			if err := k.SaveWithRoot(r.Ctx); err != nil {
				return err.Error()
			}
			saved = append(saved, r.RootNote != nil)
			r.RootNote = nil
			clear(r.Errs)
		}
		return fmt.Sprint(saved)
	}, rig.Cases{
		"no failure":  {Edit: rig.AsIs, Want: "[true false false]"},
		"a full disk": {Edit: fails(syscall.ENOSPC), Want: "[false false true]"},
	})
}
