package lease

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// hostsWith gives n1, n2 and so on one instance each, written as SERVICE/ID/NAME. Services with "etcd" in their names
// have that program.
func hostsWith(instances string) map[string]model.Member {
	members := map[string]model.Member{}
	for i, text := range strings.Fields(instances) {
		parts := strings.Split(text+"//", "/")
		in := model.Instance{Service: parts[0], Cluster: parts[1], ClusterFrom: model.ClusterFromCommand}
		if parts[2] != "" {
			in = model.Instance{Service: parts[0], Cluster: parts[2], ClusterFrom: model.ClusterFromEnv, ClusterID: parts[1]}
		}
		if strings.Contains(in.Service, "etcd") {
			in.Program = "etcd"
		}
		id := fmt.Sprint("n", i+1)
		members[id] = model.Member{ID: id, Name: id, Services: []model.Instance{in}}
	}
	return members
}

func TestClusters_Identity(t *testing.T) {
	for name, c := range map[string]struct {
		instances           string
		together, oneLeader bool // n1 and n2
	}{
		"units named after members":        {"etcd-1/x etcd-2/x", true, true},
		"two clusters":                     {"etcd-1/x etcd-2/y", false, false},
		"a member lacks the name":          {"etcd/x/orders etcd/x", true, true},
		"and has another unit":             {"etcd/x/orders etcd-2/x", true, true},
		"named clones":                     {"etcd/x/a etcd/x/b", false, false},
		"named clones with other units":    {"etcd-1/x/a etcd-2/x/b", false, false},
		"clones, and one lacks its name":   {"etcd/x/a etcd/x/b etcd/x", true, false},
		"a name beside another cluster":    {"etcd/x/a etcd/y", false, false},
		"a name without an ID":             {"etcd//a etcd/x", true, false},
		"a peer knows the ID of that name": {"etcd//a etcd/x etcd/y/a", false, false},
		"one name for two IDs":             {"etcd/x/a etcd/y/a", true, true},
		"and for two services":             {"etcd-main/x/a etcd-events/y/a", true, false},
		"another unit without an answer":   {"etcd-1/x etcd-2", true, false},
		"two programs, one answer":         {"db/x queue/x", true, false},
		"and one of them has a name":       {"db-1/x/orders db-2/x", true, false},
		"two programs without answers":     {"db queue", false, false},
	} {
		members := hostsWith(c.instances)
		for host, other := range map[string]string{"n1": "n2", "n2": "n1"} {
			own, peer := members[host].Services[0], members[other].Services[0]
			leased := Estate{Members: members, Runs: []*model.Upgrade{patch("other", "", other)}}.Rule(Lease{Run: patch("own", "")}, Seen{})
			sick := Estate{Members: members}.Rule(Lease{Run: patch("own", "")}, Seen{Unhealthy: map[string][]string{other: {peer.Service}}})
			for state, rule := range map[string]Rule{"out": leased, "unhealthy": sick} {
				if why := rule.Hold(host, false).Why; (why != "") != c.together {
					t.Errorf("%s: while %s is %s, %s is held by %q", name, other, state, host, why)
				}
			}
			if rivals := Rivals(own, []Placed{{host, own}, {other, peer}}); (rivals != nil) != c.oneLeader {
				t.Errorf("%s: %s sees the rivals %q", name, host, rivals)
			}
		}
	}
}

func TestClusters_OneGroupIsShown(t *testing.T) {
	all := Estate{Members: hostsWith("my-etcd-1/x my-etcd-2/x/orders etcd/x")}.Groups("")
	if len(all) != 1 || all[0].Name != "etcd cluster orders" || !all[0].Owns("n1", "my-etcd-1") {
		t.Errorf("the groups are %+v", all)
	}
}

func TestStrays_ShareTheBudget(t *testing.T) {
	for addresses, want := range map[[2]string]bool{
		{"192.0.2.1", "192.0.2.2"}: true,
		{"192.0.2.1", "192.0.2.9"}: false,
		{"192.0.2.2", "192.0.2.2"}: false, // clones in separate networks
	} {
		members := hostsWith("etcd/x/orders etcd/x/ordres")
		members["n1"].Services[0].Peers = []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}
		for i, id := range []string{"n1", "n2"} {
			m := members[id]
			m.PeerAddresses = addresses[i : i+1]
			members[id] = m
		}
		rule := Estate{Members: members, Runs: []*model.Upgrade{patch("other", "", "n1")}}.Rule(Lease{Run: patch("own", "")}, Seen{})
		if why := rule.Hold("n2", false).Why; (why != "") != want {
			t.Errorf("%v: n2 is held by %q", addresses, why)
		}
	}
}
