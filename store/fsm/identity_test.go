package fsm

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
)

func TestGate_Identity(t *testing.T) {
	peers := []string{"192.0.2.1"}
	members := []model.Member{{PeerAddresses: peers}, {RootNote: "the root helper is older"}}
	for _, in := range []model.Instance{{ClusterFrom: model.ClusterFromEnv}, {ClusterID: "x"}, {Program: "etcd"}, {Peers: peers}} {
		members = append(members, model.Member{Services: []model.Instance{in}})
	}
	for _, m := range members {
		wantOpenAt(t, 10, New(OpMemberReport, MemberReport{Member: m}))
	}
}

func TestPreparationNeeded_AcrossNames(t *testing.T) {
	for cluster, want := range map[string]bool{"x": true, "y": false} {
		estate := lease.Estate{Maintenances: []model.Maintenance{{Member: "n2"}}, Members: map[string]model.Member{
			"n1": {ID: "n1", Services: []model.Instance{{Service: "mq-1", Program: "rabbitmq", Cluster: "x"}}},
			"n2": {ID: "n2", Services: []model.Instance{{Service: "mq-2", Program: "rabbitmq", Cluster: cluster}}},
		}}
		if got := PreparationNeeded(model.Preparation{Service: "mq-1", Cluster: "x"}, estate, Level); got != want {
			t.Errorf("with a maintenance in the cluster %s, it is needed: %t", cluster, got)
		}
	}
}

func TestGate_Fronts(t *testing.T) {
	in := model.Instance{Fronts: []string{"patroni"}}
	wantOpenAt(t, 11, New(OpMemberReport, MemberReport{Member: model.Member{Services: []model.Instance{in}}}))
	if InstanceAt(10, in).Fronts != nil {
		t.Error("level 10 keeps the field")
	}
}
