package turn

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

func TestUnbaked_DropsEarlierBake(t *testing.T) {
	changes := []model.PackageChange{{Name: "jq", To: "2"}, {Name: "libssl3", To: "3"}, {Name: "proven", To: "4"}, {Name: "old", To: "5"}}
	h := patch.Received{{Packages: changes[1:3]}, {Packages: changes[:1], PassedBake: "earlier"}}
	if got := unbaked(changes, h, "last", map[string]string{"proven": "4"}); len(got) != 1 || got[0] != changes[1] {
		t.Errorf("got %v", got)
	}
}
