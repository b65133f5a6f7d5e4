package control

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestCheckRunning_ServiceWithItsOwnVersion(t *testing.T) {
	records, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer records.Close()
	shop := model.Archive{Service: "shop", Version: "1.4.2", Services: []model.ServiceBuild{{Name: "web", Version: "7.0.0", Image: "seven"}}}
	p := ledger.Picture{Runs: []*model.Upgrade{{Archive: shop}}}
	for _, c := range []struct {
		name, image string
		runs        bool
	}{{"shop@1.4.2", "seven", true}, {"shop@1.4.2", "eight", false}, {"shop@1.4.1", "seven", false}, {"shop", "eight", true}} {
		err := checkRunning(records, p, c.name, []model.Instance{{Service: "web", Version: "7.0.0", Image: c.image}})
		if (err == nil) != c.runs {
			t.Errorf("%s with the image %s: %v", c.name, c.image, err)
		}
	}
}
