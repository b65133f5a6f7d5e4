package control

import (
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestVerifyService(t *testing.T) {
	upgrade := func(id, service string, phase model.Phase, image string) model.Upgrade {
		return model.Upgrade{ID: id, Phase: phase, Archive: model.Archive{Services: []model.ServiceBuild{{Name: service, Version: "1.1", Image: image}}}}
	}
	past := []model.Upgrade{upgrade("3", "other", model.PhaseFinished, "x"), upgrade("2", "kv", model.PhaseFailed, "bad"), upgrade("1", "kv", model.PhaseFinished, "new")}
	good, readopted := model.Instance{Version: "1.1", Image: "new", Healthy: true}, model.Instance{Version: "2.0", Image: "y", Healthy: true}
	leader := model.Instance{Version: "1.1", Image: "new", Healthy: true, Leader: true}
	for _, c := range []struct {
		name    string
		n1, n2  model.Instance
		current *model.Upgrade
		want    []string
	}{
		{"all is well", leader, good, nil, nil},
		{"a late host", good, model.Instance{Version: "1.0", Image: "old", Healthy: true}, nil, []string{"name-of-n2 version"}},
		{"other files", good, model.Instance{Version: "1.1", Image: "bad", Healthy: true}, nil, []string{"name-of-n2 image"}},
		{"unhealthy, with drift", good, model.Instance{Version: "1.1", Image: "new", Issues: []string{"a link"}}, nil, []string{"name-of-n2 drift", "name-of-n2 unhealthy"}},
		{"two leaders", leader, leader, nil, []string{" leader"}},
		{"adopted again", readopted, readopted, nil, nil},
		{"adopted with other files", readopted, model.Instance{Version: "2.0", Image: "z", Healthy: true}, nil, nil},
		{"a patch that has left the history", readopted, model.Instance{Version: "2.0", Image: "z", Healthy: true, Packaged: true}, nil, []string{"name-of-n1 image"}},
		{"no host runs the upgrade on record", readopted, readopted, &past[2], []string{"name-of-n1 version", "name-of-n2 version"}},
	} {
		v, instances := newVerification(&Verifier{}, idleCluster("n1", "n2")), map[string]model.Instance{"n1": c.n1, "n2": c.n2}
		v.verifyService("kv", instances, c.current, past)
		v.verifyLeaders(v.leadersOf("kv", instances))
		var got []string
		for _, f := range v.done().Findings {
			got = append(got, f.Member+" "+f.Name)
			if f.Service != "kv" {
				t.Errorf("%s: %s is about the service %q", c.name, f.Name, f.Service)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: found %q, want %q", c.name, got, c.want)
		}
	}
}

func TestVerifyService_ByCluster(t *testing.T) {
	onStaging := model.Upgrade{Phase: model.PhaseFinished, Options: model.Options{On: []string{"n1"}},
		Archive: model.Archive{Services: []model.ServiceBuild{{Name: "kv", Version: "1.1", Image: "new"}}}}
	for cluster, want := range map[string]int{"production": 0, "staging": 2} {
		instances := map[string]model.Instance{
			"n1": {Service: "kv", Cluster: "staging", Version: "1.1", Image: "new", Healthy: true, Leader: true},
			"n2": {Service: "kv", Cluster: cluster, Version: "1.0", Image: "old", Healthy: true, Leader: true},
		}
		p := idleCluster()
		for id, in := range instances {
			p.Members[id] = model.Member{ID: id, Name: id, Services: []model.Instance{in}}
		}
		v := newVerification(&Verifier{}, p)
		v.verifyService("kv", instances, &onStaging, []model.Upgrade{onStaging})
		v.verifyLeaders(v.leadersOf("kv", instances))
		if found := v.done().Findings; len(found) != want {
			t.Errorf("with n2 in %s: found %+v", cluster, found)
		}
	}
}
