package turn

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestBakeWaits_EachHost(t *testing.T) {
	const earlier = "2020-01-01T00:00:00Z"
	found := []firstHost{{BakeWait: model.BakeWait{Member: "1", Cause: model.BakeSilent}},
		{BakeWait: model.BakeWait{Member: "2", Cause: model.BakeStopped}}, {BakeWait: model.BakeWait{Member: "3", Cause: model.BakeDisturbed}}}
	p := ledger.Picture{Runs: []*model.Upgrade{{Bake: &model.Bake{Wait: &model.BakeWait{Member: "1", Cause: model.BakeSilent, Since: earlier}}}}}
	if got := bakeWaits(p, p.Default(), found); len(got) != 2 || got[0].Member != "2" || got[0].Since <= earlier || got[1].Since != earlier {
		t.Errorf("got %+v", got)
	}
}
