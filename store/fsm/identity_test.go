package fsm

import (
	"errors"
	"testing"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/model"
)

func TestGate_Identity(t *testing.T) {
	peers := []string{"192.0.2.1"}
	members := []model.Member{{PeerAddresses: peers}, {RootNote: "the root helper is older"}}
	for _, in := range []model.Instance{{ClusterFrom: model.ClusterFromEnv}, {ClusterID: "x"}, {Program: "etcd"}, {Peers: peers}} {
		members = append(members, model.Member{Services: []model.Instance{in}})
		if HasIdentity(InstanceAt(9, in)) {
			t.Errorf("level 9 keeps %+v", in)
		}
	}
	for _, m := range members {
		c := MemberReport{Member: m}
		if at9, at10 := c.gate(model.Cluster{Level: 9}), c.gate(model.Cluster{Level: 10}); !errors.Is(at9, ErrGate) || at10 != nil {
			t.Errorf("%+v: %v at level 9, and %v at level 10", m, at9, at10)
		}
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
	c := MemberReport{Member: model.Member{Services: []model.Instance{in}}}
	if at10, at11 := c.gate(model.Cluster{Level: 10}), c.gate(model.Cluster{Level: 11}); !errors.Is(at10, ErrGate) || at11 != nil {
		t.Errorf("%v at level 10, and %v at level 11", at10, at11)
	}
	if InstanceAt(10, in).Fronts != nil {
		t.Error("level 10 keeps the field")
	}
}
