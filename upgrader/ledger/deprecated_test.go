package ledger

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestSubject_NarrowsPictureToService(t *testing.T) {
	up := &model.Upgrade{Phase: model.PhaseRolling, Pass: "db", Members: []model.Progress{{ID: "n1", Service: "db", From: "3.0"}, {ID: "n2", Service: "db", From: "3.0"}},
		Archive: model.Archive{Services: []model.ServiceBuild{{Name: "db", Version: "3.1", Image: "new"}}}}
	p := Picture{Upgrade: up, Cluster: model.Cluster{Version: "1.0.0"}, Members: map[string]model.Member{
		"n1": {Services: []model.Instance{{Service: "db", Version: "3.1", Image: "new"}}},
		"n2": {Services: []model.Instance{{Service: "db", Version: "3.0", Image: "old"}}},
		"n3": {},
	}}.Subject().Subject()
	runs := p.Upgrade.Archive.RunsOn
	if len(p.Members) != 2 || !runs(p.Members["n1"]) || runs(p.Members["n2"]) || p.Members["n2"].Version != "3.0" || p.Cluster.Version != "3.0" {
		t.Errorf("got %+v", p)
	}
	if whole := p.Whole(); whole.Upgrade != up || up.Archive.Images != nil || len(whole.Members) != 3 {
		t.Errorf("the whole is %+v", whole)
	}
}
