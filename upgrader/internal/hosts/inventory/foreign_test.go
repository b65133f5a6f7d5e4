package inventory

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/estate/evidence"
	"github.com/theseusd/theseus/model"
)

func TestForeignWatch_OtherPackageManager(t *testing.T) {
	debs := model.HostStatus{Installed: map[string]string{"bash:amd64": "5.2-2", "tzdata:all": "2026a-1"}}
	rpms := model.HostStatus{Installed: map[string]string{"bash:x86_64": "4.4-1", "tzdata:noarch": "2025b-1"}}
	var f foreignWatch
	var h evidence.Host
	for _, s := range []model.HostStatus{debs, rpms, debs} {
		var changes []model.HostChange
		h, changes, _ = evidence.Observe(h, s, time.Now())
		f.note(changes, time.Now())
		if changes != nil || f.packages != nil {
			t.Errorf("the history gets %+v, and a restart would call for %q", changes, f.packages)
		}
	}
}
