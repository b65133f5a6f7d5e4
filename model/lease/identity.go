package lease

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// This file compares two instances. The answers decide on leaders, successors and health. Budgets are more cautious: see Clusters.

func named(in model.Instance) bool { return in.ClusterFrom == model.ClusterFromEnv }

// ClusterID returns the last answer of an instance's cluster command, whatever its env file says, or "".
func ClusterID(in model.Instance) string {
	if named(in) {
		return in.ClusterID
	}
	return in.Cluster
}

// SameCluster reports whether two instances count as members of one cluster, which has one leader. Instances of one service do
// unless they are known to differ. Those of two services need one program and one ID.
func SameCluster(a, b model.Instance) bool {
	parted := named(a) && named(b) && a.Cluster != b.Cluster
	oneID := ClusterID(a) != "" && ClusterID(a) == ClusterID(b) && !parted
	if a.Service == b.Service {
		return oneID || b.InCluster(a.Cluster)
	}
	return oneID && a.Program != "" && a.Program == b.Program
}

// Peer returns a member's instance in the same cluster as in, or nil. It prefers the one of the same service.
func Peer(m model.Member, in model.Instance) *model.Instance {
	if own := m.Instance(in.Service); own != nil && SameCluster(*own, in) {
		return own
	}
	return find(m, func(own model.Instance) bool { return SameCluster(own, in) })
}

// Counterpart is like Peer, but also accepts another service with an equal answer, since the two may back each other up.
func Counterpart(m model.Member, in model.Instance) *model.Instance {
	if peer := Peer(m, in); peer != nil || in.Cluster == "" {
		return peer
	}
	return find(m, func(own model.Instance) bool {
		own.Service = in.Service
		return own.Cluster != "" && SameCluster(own, in)
	})
}

func find(m model.Member, wanted func(model.Instance) bool) *model.Instance {
	if i := slices.IndexFunc(m.Services, wanted); i >= 0 {
		return &m.Services[i]
	}
	return nil
}

// Placed is an instance on a host.
type Placed struct {
	Host string // member ID
	model.Instance
}

// Recorded returns the record of a host's instance, which knows the cluster even if the instance is down.
// Without a record the cluster is unknown.
func Recorded(members map[string]model.Member, host, service string) Placed {
	if in := members[host].Instance(service); in != nil {
		return Placed{host, *in}
	}
	return Placed{host, model.Instance{Service: service}}
}

// Rivals returns the hosts of the leaders in an instance's cluster, if there are several. An instance whose own cluster is
// unknown does not make rivals of two leaders that are known to be apart.
func Rivals(in model.Instance, leaders []Placed) (hosts []string) {
	for _, leader := range leaders {
		rival := func(other Placed) bool {
			return other.Host != leader.Host && SameCluster(leader.Instance, other.Instance)
		}
		if SameCluster(in, leader.Instance) && slices.ContainsFunc(leaders, rival) {
			hosts = append(hosts, leader.Host)
		}
	}
	if len(hosts) < 2 {
		return nil
	}
	return hosts
}
