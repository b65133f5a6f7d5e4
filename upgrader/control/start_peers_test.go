package control

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestCheckClusters_Peers(t *testing.T) {
	etcd := func(names ...string) (all []model.Instance) {
		for _, name := range names {
			all = append(all, model.Instance{Service: name, Program: "etcd", Cluster: "x", Peers: []string{"192.0.2.2"}})
		}
		return all
	}
	parallel := model.Options{More: map[string]string{model.OptionParallel: "2"}}
	elsewhere := model.Options{On: []string{"n3"}, More: map[string]string{model.OptionOn: "n3"}}
	for name, c := range map[string]struct {
		n2      []model.Instance
		options model.Options
		want    model.Severity
	}{
		"the lists agree":          {etcd("b"), parallel, ""},
		"a peer is not registered": {nil, parallel, model.Soft},
		"an arbitrator":            {[]model.Instance{{Service: "arbitrator", Cluster: "x"}}, parallel, ""},
		"one host at a time":       {nil, model.Options{}, model.Advice},
		"a run on other hosts":     {nil, elsewhere, ""},
		"two of three on one host": {etcd("b", "c"), model.Options{}, model.Soft},
	} {
		patch := &model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
		p := ledger.Picture{Runs: []*model.Upgrade{patch}, Members: map[string]model.Member{
			"n1": {ID: "n1", Services: etcd("a")},
			"n2": {ID: "n2", Services: c.n2, PeerAddresses: []string{"192.0.2.2"}},
			"n3": {ID: "n3"},
		}}
		_, found := checkClusters(p, p.Default(), c.options)
		var got model.Severity
		for _, f := range found {
			got += f.Severity
		}
		if got != c.want {
			t.Errorf("%s: found %+v, want %q", name, found, c.want)
		}
	}
}
