package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/lists"
)

// demotion is added to the replica-priority of a replica that Sentinel should pass over. The replica can still be
// promoted, and its own priority can be restored after a crash.
const demotion = 1_000_000_000

// passedOver returns the replicas that have the same priority as the preferred one, so that Sentinel might choose them.
func passedOver(replicas []fields, preference func(fields) int) []fields {
	priority := func(r fields) int { return int(r.number("slave-priority") % demotion) }
	candidates := lists.Without(replicas, func(r fields) bool { return !r.promotable() })
	if len(candidates) < 2 {
		return nil
	}
	best := slices.MinFunc(candidates, func(a, b fields) int {
		if priority(a) != priority(b) {
			return priority(a) - priority(b)
		}
		return preference(a) - preference(b)
	})
	return slices.DeleteFunc(candidates, func(r fields) bool { return priority(r) != priority(best) || preference(r) == preference(best) })
}

// prefer makes Sentinel choose a host that has had its turn, unless the operator's priorities say otherwise, and no
// barred replica. failover.ready checks the second. restore undoes the changes.
func (s *server) prefer(ctx context.Context, g group, replicas []fields, b barred) (restore func(rewritten bool) error) {
	allowed := lists.Without(replicas, b.has)
	unwanted := passedOver(allowed, func(r fields) int { return s.in.Preference(ctx, r["ip"]) })
	for _, r := range replicas {
		if b.has(r) && r.promotable() {
			unwanted = append(unwanted, r)
		}
	}
	var demoted []string
	for _, r := range unwanted {
		if s.set(ctx, s.peer(r.address()), "replica-priority", fmt.Sprint(r.number("slave-priority")%demotion+demotion)) == nil {
			demoted = append(demoted, r.address())
		}
	}
	if len(demoted) > 0 {
		defer g.hurry(ctx)()
		driver.Await(ctx, listingTime, 100*time.Millisecond, func(ctx context.Context) error {
			replicas, err := g.replicas(ctx)
			if slices.ContainsFunc(replicas, func(r fields) bool {
				return slices.Contains(demoted, r.address()) && r.number("slave-priority") < demotion
			}) {
				return errors.New("the sentinel has not seen the priorities yet")
			}
			return err
		})
	}
	return func(rewritten bool) (err error) {
		for _, address := range demoted {
			err = errors.Join(err, s.restorePriority(context.WithoutCancel(ctx), s.peer(address), rewritten))
		}
		return err
	}
}

// The intervals at which Sentinel reads the state of a replica, in milliseconds. It uses the short one in each failover, so a
// kill that leaves it set until Sentinel's next start does no harm.
const usualInfoPeriod, shortInfoPeriod = "10000", "1000"

// hurry makes Sentinel see a new priority within a second, until end is called. One before Redis 7 refuses, and takes up to 10 s.
func (g group) hurry(ctx context.Context) (end func()) {
	g.sentinel.do(ctx, "sentinel", "debug", "info-period", shortInfoPeriod)
	return func() { g.sentinel.do(context.WithoutCancel(ctx), "sentinel", "debug", "info-period", usualInfoPeriod) }
}

// restorePriority undoes a demotion. With rewrite it also corrects the file, to which Sentinel has the running
// settings written when it repoints a replica.
func (s *server) restorePriority(ctx context.Context, instance *client, rewrite bool) error {
	setting, err := s.get(ctx, instance, "replica-priority")
	priority, _ := strconv.Atoi(setting)
	if priority <= demotion {
		return err
	}
	if err := s.set(ctx, instance, "replica-priority", fmt.Sprint(priority%demotion)); err != nil || !rewrite {
		return err
	}
	return instance.do(ctx, s.configCommand(), "rewrite").Err()
}
