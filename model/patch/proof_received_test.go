package patch

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestObserve_DowngradeWithinTurn(t *testing.T) {
	var h Proof
	h.Observe(Sight{Installed: map[string]string{"a": "1", "b": "1"}})
	_, dropped := h.Observe(Sight{Installed: map[string]string{"a": "1", "b": "2"},
		Received: []model.PackageChange{{Name: "a", From: "1", To: "2"}, {Name: "b", From: "1", To: "2"}}})
	if len(dropped) != 1 || dropped[0].Name != "a" || dropped[0].To != "2" || h.Packages["a"].Dropped != "2" {
		t.Errorf("got %+v, and the record %+v", dropped, h.Packages)
	}
}
