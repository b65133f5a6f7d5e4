package upgrade

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestHostRows_OfflinePatchOfLevel8(t *testing.T) {
	work := model.HostWork{Packages: []model.PackageChange{{Name: "libssl3", From: "1", To: "2"}}, After: model.Boot{ID: "b"}}
	var out strings.Builder
	hostRows(&out, model.HostRun{Patch: true, Offline: true}, []hostRow{{name: "n1", work: &work}}, true)
	if !strings.Contains(out.String(), "unknown") {
		t.Errorf("the receipt claims to know whether this is a security update:\n%s", &out)
	}
}
