package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// group is a primary with its replicas, as one Sentinel sees them.
type group struct {
	name     string
	sentinel *client
}

// listingTime is how long Sentinel may take to notice a new or restarted instance.
const listingTime = 15 * time.Second

// findGroup returns the group that MASTER_NAME names, or else the one that has this instance.
func (s *server) findGroup(ctx context.Context) (g group, err error) {
	configs, err := sentinelConfigs(s.in, s.config)
	if err != nil {
		return g, fmt.Errorf("read SENTINEL_CONF of %s: %w", s.in.EnvFile(), err)
	}
	for deadline := time.Now().Add(listingTime); ; {
		var first error
		mayAppear := false
		for _, c := range configs {
			if g, err = s.groupAt(ctx, c); err == nil {
				return g, nil
			}
			first, mayAppear = cmp.Or(first, err), mayAppear || errors.Is(err, errUnlisted)
		}
		if !mayAppear || time.Now().After(deadline) || !sleep.For(ctx, 4*pollEvery) {
			return g, first
		}
	}
}

var errUnlisted = errors.New("no group of Sentinel lists this instance")

// groupAt asks the Sentinel that has a configuration.
func (s *server) groupAt(ctx context.Context, c *config) (g group, err error) {
	e, err := sentinelKind.endpoint(s.in, c)
	if err != nil {
		return g, err
	}
	g.sentinel = newClient(e, s.limit)
	all, err := g.sentinel.list(ctx, "masters")
	if err != nil {
		return g, sentinelKind.explain(s.in, err)
	}
	var names, own []string
	upstream := net.JoinHostPort(s.state["master_host"], s.state["master_port"])
	for _, primary := range all {
		names = append(names, primary["name"])
		if primary.address() == upstream || (group{primary["name"], g.sentinel}).lists(ctx, s.state["run_id"]) {
			own = append(own, primary["name"])
		}
	}
	remedy := fmt.Sprintf("set MASTER_NAME in %s to one of %s", s.in.EnvFile(), strings.Join(names, ", "))
	switch g.name = s.in.Setting("MASTER_NAME", driver.Found{Value: strings.Join(own, " and "), Origin: "Sentinel"}); {
	case slices.Contains(names, g.name):
		return g, nil
	case g.name == "":
		return g, s.in.Using(fmt.Errorf("%w: set SENTINEL_CONF if another Sentinel watches it, or %s", errUnlisted, remedy), sentinelKind.host, sentinelKind.port)
	case s.in.Getenv("MASTER_NAME") == "":
		return g, fmt.Errorf("the groups %s list this instance: %s", g.name, remedy)
	}
	return g, fmt.Errorf("the sentinel has no group %s: %s", g.name, remedy)
}

func (g group) ask(ctx context.Context, subcommand string) error {
	return g.sentinel.do(ctx, "sentinel", subcommand, g.name).Err()
}

// state describes the group and its primary. During a failover that is still the old one.
func (g group) state(ctx context.Context) (fields, error) {
	words, err := g.sentinel.do(ctx, "sentinel", "master", g.name).StringSlice()
	f := fields{}
	for i := 1; i < len(words); i += 2 {
		f[words[i-1]] = words[i]
	}
	return f, err
}

func (g group) replicas(ctx context.Context) ([]fields, error) {
	return g.sentinel.list(ctx, "replicas", g.name)
}

// primary returns the address that clients are given. During a failover that is the promoted replica's.
func (g group) primary(ctx context.Context) (string, error) {
	pair, err := g.sentinel.do(ctx, "sentinel", "get-master-addr-by-name", g.name).StringSlice()
	if err != nil || len(pair) != 2 {
		return "", fmt.Errorf("ask Sentinel for the primary of %s: %w", g.name, cmp.Or(err, errors.New("no address")))
	}
	return net.JoinHostPort(pair[0], pair[1]), nil
}

func (g group) lists(ctx context.Context, runID string) bool {
	primary, _ := g.state(ctx)
	replicas, _ := g.replicas(ctx)
	return slices.ContainsFunc(append(replicas, primary), func(f fields) bool { return f["runid"] == runID })
}

// ownPrimary returns the group's primary with its INFO, if this instance has the same data.
func (s *server) ownPrimary(ctx context.Context, g group) (*client, fields, error) {
	address, err := g.primary(ctx)
	if err != nil {
		return nil, nil, err
	}
	info, err := s.peer(address).info(ctx, "replication")
	if err != nil {
		return nil, nil, s.in.Using(fmt.Errorf("cannot ask %s, the primary of %s: %w: wait for the failover, or check that all instances take the same login", address, g.name, err), "MASTER_NAME", serverKind.user, serverKind.password)
	}
	if !info.leads() || info["master_replid"] != s.state["master_replid"] {
		return nil, nil, fmt.Errorf("the group %s at %s is not this instance's: wait for the failover, or correct MASTER_NAME in %s", g.name, address, s.in.EnvFile())
	}
	return s.peer(address), info, nil
}
