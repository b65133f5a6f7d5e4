package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// safeToStop requires that the primary keeps its min-replicas-to-write, also after a hand-over, and Sentinel a
// replica to promote.
func safeToStop(ctx context.Context, s *server) error {
	if s.alone(ctx) {
		return fmt.Errorf("no replica could take over: add replicas and Sentinel, or accept the outage with ALLOW_OUTAGE=yes in %s",
			s.in.EnvFile())
	}
	g, err := s.findGroup(ctx)
	if err != nil {
		return err
	}
	primary, info, err := s.ownPrimary(ctx, g)
	if err != nil {
		return err
	}
	replicas, err := g.replicas(ctx)
	if err != nil {
		return sentinelKind.explain(s.in, err)
	}
	hanging := s.markHanging(ctx, replicas)
	good, _ := strconv.Atoi(cmp.Or(info["min_slaves_good_slaves"], info["connected_slaves"]))
	good = min(good, len(slices.DeleteFunc(info.replicas(), func(r fields) bool { return slices.Contains(hanging, r.address()) })))
	for _, instance := range []*client{primary, s.client} { // any instance may become the primary
		setting, err := s.get(ctx, instance, "min-replicas-to-write")
		if err != nil {
			return err
		}
		if needed, _ := strconv.Atoi(setting); needed > 0 && good <= needed {
			return fmt.Errorf("min-replicas-to-write is %d, and the primary has %d good replica(s): add one, lower the setting, or accept refused writes with ALLOW_OUTAGE=yes in %s", needed, good, s.in.EnvFile())
		}
	}
	if s.state.leads() {
		if err := g.ask(ctx, "ckquorum"); err != nil {
			return fmt.Errorf("the sentinels cannot fail over: %w: start the others", err)
		}
	}
	if err := keepsCandidate(s.state, replicas); err != nil || !s.state.leads() {
		return err
	}
	_, err = s.barredReplicas(ctx, replicas) // last, because a maintenance overrides it
	return err
}

// markHanging pings the instances of a list from Sentinel, which takes seconds to notice one that hangs. It flags
// those that stay silent as down, and returns their addresses. A refused login is an answer.
func (c *client) markHanging(ctx context.Context, instances []fields) (hanging []string) {
	results := make([]error, len(instances))
	var asking sync.WaitGroup
	for i, instance := range instances {
		if peer := c.peer(instance.address()); !strings.Contains(instance["flags"], "disconnected") {
			asking.Go(func() { results[i] = peer.do(ctx, "ping").Err() })
		}
	}
	asking.Wait()
	for i, err := range results {
		if os.IsTimeout(err) || errors.Is(err, context.DeadlineExceeded) {
			instances[i]["flags"] += ",s_down"
			hanging = append(hanging, instances[i].address())
		}
	}
	return hanging
}

// keepsCandidate returns an error unless Sentinel has a replica to promote besides the instance with this INFO.
// The only such replica may stop, unless Sentinel misses another one.
func keepsCandidate(self fields, replicas []fields) error {
	var down []string
	for _, r := range replicas {
		switch {
		case r["runid"] == self["run_id"]:
		case r["flags"] != "slave" || !r.answers() || r["master-link-status"] != "ok":
			down = append(down, r["name"])
		case r.promotable():
			return nil
		}
	}
	detail := ""
	if len(down) > 0 {
		detail = "; down or out of sync: " + strings.Join(down, " ")
	} else if !self.leads() {
		return nil
	}
	return fmt.Errorf("the sentinels would have no replica to promote%s: start one with a replica-priority above 0, or forget a removed one with SENTINEL RESET", detail)
}
