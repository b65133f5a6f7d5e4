package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// peerHosts returns the hosts of the instance's group, as its Sentinel lists them.
func peerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	s, err := serverKind.connect(ctx, in)
	if err != nil || s.alone(ctx) {
		return nil, err
	}
	g, err := s.findGroup(ctx)
	if err != nil {
		return nil, err
	}
	primary, err := g.state(ctx)
	if err != nil {
		return nil, err
	}
	replicas, err := g.replicas(ctx)
	for _, r := range append(replicas, primary) {
		hosts = append(hosts, r["ip"])
	}
	return hosts, err
}

// clusterID returns the ID of the instance's group, as most of its sentinels see it. The replication ID will not do,
// since each failover changes it.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	s, err := serverKind.connect(ctx, in)
	switch {
	case err != nil:
		return "", err
	case s.state["cluster_enabled"] == "1":
		nodes, err := s.do(ctx, "cluster", "nodes").Text()
		if err != nil {
			return "", serverKind.explain(in, err)
		}
		return lowestNode(nodes)
	case s.alone(ctx):
		return "", errors.New("the instance has no replicas, and may yet join any group")
	}
	g, err := s.findGroup(ctx)
	if err != nil {
		return "", err
	}
	if _, _, err := s.ownPrimary(ctx, g); err != nil {
		return "", err
	}
	return g.poll(ctx, func(ctx context.Context, sentinel *client) (string, error) { return group{g.name, sentinel}.id(ctx) })
}

// lowestNode returns the lowest ID in the answer to CLUSTER NODES. A node in its handshake has a provisional one.
func lowestNode(nodes string) (string, error) {
	var ids []string
	for line := range strings.Lines(nodes) {
		if words := strings.Fields(line); len(words) > 2 && !strings.Contains(words[2], "handshake") {
			ids = append(ids, words[0])
		}
	}
	if len(ids) < 2 {
		return "", errors.New("the node has joined no cluster")
	}
	return slices.Min(ids), nil
}

// sentinelPeerHosts returns the hosts of the other sentinels of all groups.
func sentinelPeerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	s, err := sentinelKind.connect(ctx, in)
	if err != nil {
		return nil, err
	}
	names, err := s.groupNames(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		others, err := s.client.list(ctx, "sentinels", name)
		if err != nil {
			return nil, err
		}
		for _, other := range others {
			hosts = append(hosts, other["ip"])
		}
	}
	return hosts, nil
}

// sentinelClusterID returns the ID of the first group that the sentinels watch. Those of each group must agree on it, so
// that two sentinels with a group in common never differ.
func sentinelClusterID(ctx context.Context, in *driver.Instance) (string, error) {
	s, err := sentinelKind.connect(ctx, in)
	if err != nil {
		return "", err
	}
	names, err := s.groupNames(ctx)
	if err != nil {
		return "", err
	}
	ids := make([]string, len(names))
	for i, name := range names {
		if ids[i], err = (group{name, s.client}).poll(ctx, firstGroupID); err != nil {
			return "", err
		}
		if ids[i] != ids[0] {
			return "", fmt.Errorf("the groups %s and %s have different sentinels", names[0], name)
		}
	}
	return ids[0], nil
}

func firstGroupID(ctx context.Context, sentinel *client) (string, error) {
	names, err := sentinel.groupNames(ctx)
	if err != nil {
		return "", err
	}
	return group{slices.Min(names), sentinel}.id(ctx)
}

// groupNames returns the names of a sentinel's groups, or an error if it has none.
func (c *client) groupNames(ctx context.Context) (names []string, err error) {
	groups, err := c.list(ctx, "masters")
	for _, g := range groups {
		names = append(names, g["name"])
	}
	if err == nil && len(names) == 0 {
		err = errors.New("the sentinel monitors no group")
	}
	return names, err
}

// id returns the group's name with the first of its addresses in the order of text. Sentinel remembers an instance
// that is down, also across its own restart and a failover.
func (g group) id(ctx context.Context) (string, error) {
	before, err := g.state(ctx)
	if err != nil {
		return "", err
	}
	replicas, err := g.replicas(ctx)
	if err != nil {
		return "", err
	}
	if len(replicas) == 0 {
		return "", fmt.Errorf("the group %s has no replica", g.name)
	}
	first := before.address()
	for _, r := range replicas {
		if r.address() == before.address() {
			return "", fmt.Errorf("the group %s has just failed over", g.name)
		}
		first = min(first, r.address())
	}
	return g.name + "@" + first, nil
}

// poll returns the answer of a majority of the group's sentinels.
func (g group) poll(ctx context.Context, ask func(context.Context, *client) (string, error)) (string, error) {
	state, err := g.state(ctx)
	if err != nil {
		return "", err
	}
	others, err := g.sentinel.list(ctx, "sentinels", g.name)
	if err != nil {
		return "", err
	}
	voters := []*client{g.sentinel}
	for _, other := range others {
		voters = append(voters, g.sentinel.peer(other.address()))
	}
	if int64(len(voters)) < state.number("quorum") {
		return "", fmt.Errorf("the sentinel has not found a quorum of sentinels for %s", g.name)
	}
	answer, err := driver.Majority(ctx, voters, ask)
	if err != nil {
		return "", fmt.Errorf("ask the sentinels of %s: %w", g.name, err)
	}
	return answer, nil
}
