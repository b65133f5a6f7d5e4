package stage

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// A package of debs has no version and no platform, so only the protocol level can refuse it.
func TestCheckCompatible_DebsNeedLevel8(t *testing.T) {
	a := withFacts(model.Archive{}, staging.Facts{Debs: []string{"libc6.deb"}})
	if a.Hosts == nil || !a.Hosts.Patch || !a.Hosts.Offline {
		t.Fatalf("got %+v", a)
	}
	for _, level := range []int{7, 8} {
		p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0", Level: level}, Members: map[string]model.Member{"1": {Version: "1.0.0", Platform: "linux/amd64"}}}
		if err := checkCompatible(p, a); (err == nil) != (level == 8) || err != nil && !strings.Contains(err.Error(), "protocol level 7") {
			t.Errorf("level %d: %v", level, err)
		}
	}
}
