package patroni

import (
	"testing"

	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestCheckRunning(t *testing.T) {
	for state, syncs := range map[string]bool{"creating replica": true, "stopped": true, "start failed": false, "crashed": false} {
		if err := (status{State: state}).checkRunning(); err == nil || driver.IsSyncing(err) != syncs {
			t.Errorf("%s: got %v, want an error with syncing %v", state, err, syncs)
		}
	}
}
