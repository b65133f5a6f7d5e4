package agent

import (
	"cmp"
	"fmt"
	"net"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
)

// This file keeps this member's record of its instances' clusters.

// carryCluster completes an instance from an earlier state. An answer is kept while the instance gives none, and a name from
// the env file until it is known to be gone.
func carryCluster(in *model.Instance, old model.Instance) {
	if in.Peers == nil && in.Program == old.Program {
		in.Peers = old.Peers
	}
	id := lease.ClusterID(old)
	if old.ClusterFrom == "" && in.ClusterFrom != model.ClusterFromCommand {
		id = "" // an earlier release may have recorded a name here
	}
	switch {
	case in.ClusterFrom == model.ClusterFromEnv:
		in.ClusterID = cmp.Or(in.ClusterID, id)
	case in.ClusterFrom != "":
		in.Cluster = cmp.Or(in.Cluster, id)
	case in.Cluster == "":
		in.Cluster, in.ClusterID = old.Cluster, old.ClusterID
		in.ClusterFrom = old.ClusterFrom
	}
}

// withClusters completes the clusters of probed instances from the recorded ones. A changed answer leaves the earlier one as
// the former cluster.
func (mon *Monitor) withClusters(probed, recorded []model.Instance) {
	level := sync.OnceValue(mon.level)
	for i := range probed {
		in := &probed[i]
		old := cmp.Or(model.Member{Services: recorded}.Instance(in.Service), &model.Instance{})
		carryCluster(in, *old)
		in.Peers = orNil(in.Peers)
		in.FormerCluster = cmp.Or(old.FormerCluster, old.Cluster)
		if in.FormerCluster == in.Cluster || in.Cluster == "" || mon.renamed(*in) {
			in.FormerCluster = ""
		}
		if !reflect.DeepEqual(*in, fsm.InstanceAt(fsm.OldestLevel, *in)) { // only then are the records read
			*in = fsm.InstanceAt(level(), *in)
		}
	}
}

// level returns a protocol level that the cluster has reached.
func (mon *Monitor) level() int {
	p, err := mon.Look()
	if err != nil {
		return fsm.OldestLevel // the newer fields wait for the next report
	}
	return p.Cluster.Level
}

// renamed reports whether a cluster without an ID has changed its answer as a whole, as when its first member is replaced.
func (mon *Monitor) renamed(in model.Instance) bool {
	if in.FormerCluster == "" || !recipe.NamesClusterByMember(in.Program) {
		return false
	}
	p, err := mon.Look()
	return err == nil && allFollow(p.Members, in)
}

// allFollow reports whether every instance of a moved instance's former cluster has recorded the same new answer.
func allFollow(members map[string]model.Member, moved model.Instance) bool {
	for _, m := range members {
		for _, in := range m.Services {
			wasPeer := in.Cluster == moved.FormerCluster || in.FormerCluster == moved.FormerCluster
			if wasPeer && in.Cluster != moved.Cluster {
				return false
			}
		}
	}
	return true
}

// addressAge is how long the list of this host's addresses is used.
const addressAge = 10 * time.Second

// PeerAddresses returns model.Member.PeerAddresses for this member's report. Only the main loop calls it.
func (mon *Monitor) PeerAddresses(members map[string]model.Member) ([]string, error) {
	listed := map[string]bool{}
	for _, m := range members {
		for _, in := range m.Services {
			for _, address := range in.Peers {
				listed[address] = true
			}
		}
	}
	if len(listed) > 0 && time.Since(mon.addressesRead) > addressAge {
		own, err := mon.ownAddresses()
		if err != nil {
			return members[mon.Self.ID].PeerAddresses, err
		}
		mon.addresses = own
		mon.addressesRead = time.Now()
	}
	return orNil(lists.Without(mon.addresses, func(address string) bool { return !listed[address] })), nil
}

// ownAddresses returns the addresses of this host's interfaces, and the advertised one, which may be behind NAT.
func (mon *Monitor) ownAddresses() ([]string, error) {
	networks, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this host: %w", err)
	}
	advertised, _, _ := net.SplitHostPort(mon.Self.Raft) // the start has checked it
	all := []string{advertised}
	for _, n := range networks {
		if network, ok := n.(*net.IPNet); ok {
			all = append(all, network.IP.String())
		}
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}
