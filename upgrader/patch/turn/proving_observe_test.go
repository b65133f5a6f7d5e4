package turn

import (
	"testing"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

func TestOffers_HeldAfterDownload(t *testing.T) {
	jq := model.PackageChange{Name: "jq", From: "1", To: "2"}
	var d draft
	d.Member = "2"
	d.Host.Observe(patch.Sight{Installed: map[string]string{"jq": "1"}})
	d.Runs = []*model.Upgrade{{Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Options: model.Options{First: []string{"1"}},
		Members: []model.Progress{{ID: "2", Step: model.StepWaiting, Host: &model.HostWork{Packages: []model.PackageChange{jq}}}}}}
	for _, why := range []string{system.LeftOutHeld, ""} {
		jq.LeftOut = why
		d.Host.Offers = d.offers(model.HostStatus{Packages: []model.PackageChange{jq}}, nil)
		if got := d.Host.Offers; len(got) != 1 || got[0].Held() != why {
			t.Errorf("got %+v, want it left out for %q", got, why)
		}
	}
}
