package blame

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestSuspects_MatchByNameAndVersion(t *testing.T) {
	libc, ssl := model.PackageChange{Name: "libc6", To: "2"}, model.PackageChange{Name: "libssl3", To: "2"}
	p := ledger.Picture{Upgrade: &model.Upgrade{}, Members: map[string]model.Member{"n1": {Services: []model.Instance{{Healthy: false}}}}}
	for name, c := range map[string]struct {
		changes []model.PackageChange
		want    int
	}{
		"another package of that version": {[]model.PackageChange{ssl}, 0},
		"another package is no cure":      {[]model.PackageChange{libc, {Name: "libssl3", To: "3"}}, 1},
	} {
		if got := (Suspects{"n1": {{PackageChange: libc}}}).Findings(p, "n1", model.HostWork{Packages: c.changes}); len(got) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
