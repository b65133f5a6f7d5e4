package galera

import (
	"testing"

	"github.com/theseusd/theseus/host/recipe/driver"
)

func TestHealthy_Syncing(t *testing.T) {
	for _, c := range []struct {
		component, state string
		want             bool
	}{{"Primary", "1", true}, {"Primary", "3", true}, {"Primary", "0", false}, {"non-Primary", "1", false}} {
		err := node{"wsrep_on": "ON", "wsrep_ready": "OFF", "wsrep_cluster_status": c.component, "wsrep_local_state": c.state}.healthy()
		if err == nil || driver.IsSyncing(err) != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
