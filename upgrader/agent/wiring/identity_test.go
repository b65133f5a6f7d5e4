package wiring_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// answers sets a host's answer about its cluster, and waits for its report.
func (m *member) answers(from model.ClusterSource, cluster, id string) {
	m.alter = func(p *host.Probe) {
		p.ClusterFrom = from
		p.Cluster, p.ClusterID = cluster, id
	}
	m.wait(2 * time.Minute)
}

func (m *member) expectCluster(cluster, id, former string) {
	m.t.Helper()
	in := m.picture.Members[m.name].Services[0]
	expect(m.world, "cluster, ID and former cluster", [3]string{in.Cluster, in.ClusterID, in.FormerCluster}, [3]string{cluster, id, former})
}

func TestCluster_NameIsRemoved(t *testing.T) {
	for name, before := range map[string]model.ClusterSource{"no command": model.ClusterFromEnv, "recorded by 1.4": ""} {
		run(t, name, 1, func(w *world) {
			n1 := w.host("n1")
			n1.answers(before, "web", "")
			n1.answers("", "", "") // stopped
			n1.expectCluster("web", "", "")
			n1.answers(model.ClusterFromNowhere, "", "")
			n1.expectCluster("", "", "")
		})
	}
	run(t, "while the command has no answer", 1, func(w *world) {
		n1 := w.host("n1")
		n1.answers(model.ClusterFromEnv, "orders", "x")
		n1.crash(time.Second)
		n1.answers(model.ClusterFromEnv, "orders", "")
		n1.expectCluster("orders", "x", "")
		n1.answers(model.ClusterFromCommand, "", "")
		n1.expectCluster("x", "", "orders")
	})
}

func TestCluster_RenamedAsAWhole(t *testing.T) {
	for name, c := range map[string]struct{ recipe, second, former string }{
		"no ID":   {"zookeeper", "new", ""},
		"a split": {"zookeeper", "other", "old"},
		"an ID":   {"etcd", "new", "old"},
	} {
		run(t, name, 2, func(w *world) {
			for _, m := range w.members {
				m.recipe = c.recipe
				m.answers(model.ClusterFromCommand, "old", "")
			}
			w.host("n1").answers(model.ClusterFromCommand, "new", "")
			w.host("n1").expectCluster("new", "", "old")
			w.host("n2").answers(model.ClusterFromCommand, c.second, "")
			w.host("n1").expectCluster("new", "", c.former)
			w.host("n2").expectCluster(c.second, "", c.former)
		})
	}
}

func TestCluster_HandOverAcrossNames(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for _, m := range w.members {
			m.recipe = "etcd"
			if m.name != "n3" {
				m.service = "db-" + m.name
			}
			m.answers(model.ClusterFromCommand, "x", "")
		}
		w.beginRestart()
		w.finish()
		w.expectCompleted()
		expect(w, "successors", fmt.Sprint(w.host("n3").system.successors), "[127.42.0.1 127.42.0.2]")
	})
}

func TestPeerAddresses_OnlyListedOnes(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n1").alter = func(p *host.Probe) { p.Peers, p.ListsPeers = "127.42.0.2 127.42.0.9", true }
		w.wait(time.Minute)
		for name, want := range map[string]string{"n1": "[] <nil>", "n2": "[127.42.0.2] <nil>"} {
			expect(w, "addresses of "+name, fmt.Sprint(w.host(name).current.agent.Monitor.PeerAddresses(w.picture.Members)), want)
		}
		w.host("n1").alter = nil
		w.wait(time.Minute)
		expect(w, "peers without an answer", len(w.picture.Members["n1"].Services[0].Peers), 2)
		w.host("n1").alter = func(p *host.Probe) { p.ListsPeers = true }
		w.wait(time.Minute)
		expect(w, "peers after an empty answer", len(w.picture.Members["n1"].Services[0].Peers), 0)
	})
}
