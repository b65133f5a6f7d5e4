package turn

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/node"
)

type disabledSystem struct{ host.System }

func (disabledSystem) Enabled() bool { return false }

// The clock is simulated.
func TestKnownStatus_DisabledHostAwaitsRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Inventory{Config: &local.Config{Node: &node.Node{}, System: disabledSystem{}}, status: &model.HostStatus{}}
		w.quickBusy.Lock() // as in a slow refresh
		began := time.Now()
		w.knownStatus(t.Context())
		if waited := time.Since(began); waited != quickRefresh {
			t.Errorf("it waited %s for a new state, want %s", waited, quickRefresh)
		}
	})
}
