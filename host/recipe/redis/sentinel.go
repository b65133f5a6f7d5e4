package redis

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// SentinelDriver is called for the sentinels of the recipe redis.
var SentinelDriver = driver.Driver{
	Name:    "redis-sentinel",
	Starts:  sentinelKind.starts,
	Adapt:   sentinelKind.adapt,
	Probe:   probeSentinel,
	Clients: sentinelClients,
	Full:    isFull,
	Cluster: sentinelClusterID,
	Peers:   sentinelPeerHosts,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: checkSentinel, manifest.SafeToStop: sentinelSafeToStop, manifest.BeforeRollback: sentinelBeforeRollback,
	},
}

func probeSentinel(ctx context.Context, in *driver.Instance) (driver.State, error) {
	s, err := sentinelKind.connect(ctx, in)
	if err != nil {
		return driver.State{}, err
	}
	state, groups := driver.State{Version: s.state.version()}, []fields{{"name": in.Setting("MASTER_NAME")}}
	if groups[0]["name"] == "" {
		if groups, err = s.list(ctx, "masters"); err != nil {
			return state, sentinelKind.explain(in, err)
		}
	}
	if len(groups) == 0 {
		return state, errors.New("the sentinel monitors no group")
	}
	for _, g := range groups {
		if g.watchesOne() { // there is nothing to fail over to
			continue
		}
		if err := s.do(ctx, "sentinel", "ckquorum", g["name"]).Err(); err != nil {
			return state, fmt.Errorf("%s: %w", g["name"], err)
		}
	}
	return state, nil
}

// checkSentinel also looks for a password that Sentinel has written back without its quotes, and cannot read.
func checkSentinel(ctx context.Context, in *driver.Instance) error {
	c, err := sentinelKind.ownConfig(in)
	if err != nil {
		return err
	}
	for _, d := range c.all("sentinel auth-pass") {
		if len(d.args) > 2 {
			return fmt.Errorf("the sentinel would not start again, because the auth-pass of %s in %s has a space: change that password", d.args[0], d.origin)
		}
	}
	if err := sentinelKind.checkHost(ctx, in); err != nil {
		return err
	}
	return sentinelKind.checkProgram(ctx, in)
}

func sentinelSafeToStop(ctx context.Context, in *driver.Instance) error {
	s, err := sentinelKind.connect(ctx, in)
	if err != nil {
		return err
	}
	groups, err := s.list(ctx, "masters")
	if err != nil {
		return sentinelKind.explain(in, err)
	}
	for _, g := range groups {
		others, err := s.list(ctx, "sentinels", g["name"])
		if err != nil {
			return sentinelKind.explain(in, err)
		}
		s.markHanging(ctx, others)
		if err := keepsQuorum(g, others); err != nil {
			return err
		}
	}
	return nil
}

// keepsQuorum returns an error unless the other sentinels can fail over a group. A group that needs all of its
// sentinels cannot do that during any restart, and is only asked to have them all.
func keepsQuorum(group fields, others []fields) error {
	var down []string
	for _, other := range others {
		if !other.answers() {
			down = append(down, other.address())
		}
	}
	if up := len(others) - len(down); len(down) == 0 || int64(up) >= group.number("quorum") && up > (len(others)+1)/2 {
		return nil
	}
	return fmt.Errorf("too few sentinels would be left to fail over %s; no answer from %s: start it, or forget it with SENTINEL RESET on each sentinel", group["name"], strings.Join(down, " "))
}

// answers reports whether Sentinel has heard from an instance in the last 5 s, as it demands of a replica to promote.
func (f fields) answers() bool {
	return !strings.Contains(f["flags"], "s_down") && !strings.Contains(f["flags"], "disconnected") && f.number("last-ok-ping-reply") <= 5000
}

func (f fields) promotable() bool { return f.answers() && f.number("slave-priority") > 0 }
