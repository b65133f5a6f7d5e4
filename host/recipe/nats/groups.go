package nats

import (
	"context"
	"fmt"
	"strings"
)

// cluster is one server's view of a Raft group. Only the leader knows whether the replicas are current.
type cluster struct {
	Leader   string
	Size     int       `json:"cluster_size"` // only of the meta group
	Replicas []replica // the members besides that server
}

type replica struct {
	Name             string
	Current, Offline bool
}

// jsz is the answer to /jsz. It lists only the streams and consumers of which the server has a replica.
type jsz struct {
	Meta     *cluster `json:"meta_cluster"`
	Accounts []struct {
		ID      string
		Streams []struct {
			Name      string
			Cluster   cluster
			Config    struct{ Storage string }
			State     struct{ Messages uint64 }
			Consumers []struct {
				Name    string
				Cluster cluster
			} `json:"consumer_detail"`
		} `json:"stream_detail"`
	} `json:"account_details"`
}

// The query and the request ask for the same. Their limit is that of accounts.
const (
	jszQuery   = "/jsz?consumers=true&config=true&limit=1000000"
	jszRequest = `{"consumer": true, "config": true, "limit": 1000000}`
)

// group is the meta group, a stream or a consumer.
type group struct {
	cluster
	name     string
	inMemory bool // it has messages, and no files
}

func (j jsz) groups() (all []group) {
	if j.Meta != nil {
		all = append(all, group{cluster: *j.Meta, name: "the meta group"})
	}
	for _, account := range j.Accounts {
		for _, s := range account.Streams {
			name := account.ID + " > " + s.Name
			all = append(all, group{s.Cluster, "the stream " + name, s.Config.Storage == "memory" && s.State.Messages > 0})
			for _, c := range s.Consumers {
				all = append(all, group{cluster: c.Cluster, name: "the consumer " + name + " > " + c.Name})
			}
		}
	}
	return all
}

// groups returns the groups of which this server is a member.
func (s server) groups(ctx context.Context) ([]group, error) {
	if s.monitor == "" { // connect has found no JetStream
		return nil, nil
	}
	j, err := get[jsz](ctx, s, s.monitor+jszQuery)
	return j.groups(), err
}

// spares returns an error unless the group, as its leader sees it, keeps a quorum without the server self. A group
// with a single replica in files is let go, because no wait would help it.
func (g group) spares(self, envFile string) error {
	total := max(g.Size, len(g.Replicas)+1)
	switch {
	case total == 1 && !g.inMemory:
		return nil
	case total == 1:
		return fmt.Errorf("%s has its only replica in memory, and would lose its messages: give it three replicas, or accept that with ALLOW_OUTAGE=yes in %s", g.name, envFile)
	case g.Leader == "":
		return fmt.Errorf("%s has no leader: start the servers that are down", g.name)
	case total == 2:
		return fmt.Errorf("%s has two replicas, and no quorum while one restarts: give it three, or accept that with ALLOW_OUTAGE=yes in %s", g.name, envFile)
	}
	left, behind := 0, []string{}
	for _, r := range append([]replica{{Name: g.Leader, Current: true}}, g.Replicas...) {
		switch {
		case r.Name == self:
		case r.Current && !r.Offline:
			left++
		default:
			behind = append(behind, r.Name)
		}
	}
	if left <= total/2 {
		return fmt.Errorf("only %d of %d replicas of %s would be left; offline or behind: %s: start that server, or remove it with 'nats server cluster peer-remove'", left, total, g.name, strings.Join(behind, ", "))
	}
	return nil
}
