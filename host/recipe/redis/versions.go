package redis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// A replica discards its data before it finds that it cannot load a full sync. This file keeps a hand-over from causing that.

func (f fields) isValkey() bool { return f["valkey_version"] != "" }

func (f fields) product() string {
	if f.isValkey() {
		return "Valkey " + f.version()
	}
	return "Redis " + f.version()
}

// format returns the version that stands for an instance's data format. Valkey keeps that of Redis 7.2 until 9.0.
func (f fields) format() string {
	if f.isValkey() && manifest.Lower(f.version(), "9.0") {
		return "7.2"
	}
	return f.version()
}

// foreignTo reports whether no version of this instance's product reads a primary's data. Both arguments are answers to INFO.
func (f fields) foreignTo(primary fields) bool {
	return f.isValkey() != primary.isValkey() && !manifest.Lower(primary.format(), "7.3")
}

func (f fields) cannotFollow(primary fields) bool {
	return f.foreignTo(primary) || recipe.CannotFollow("redis", f.format(), primary.format())
}

// barred holds, by address, why a replica must not be promoted.
type barred map[string]string

// barredAmong compares the INFO of a primary and, by address, those of its replicas. The primary's version does not count, because
// its turn may change that; theseusd knows whether it does.
func barredAmong(primary fields, replicas map[string]fields) barred {
	all := barred{}
	for address, candidate := range replicas {
		bar := func(name string, follower fields) {
			all[address] = fmt.Sprintf("%s (%s) could not follow %s (%s)", name, follower.product(), address, candidate.product())
		}
		if primary.foreignTo(candidate) {
			bar("this instance", primary)
		}
		for _, other := range slices.Sorted(maps.Keys(replicas)) {
			if replicas[other].cannotFollow(candidate) {
				bar(other, replicas[other])
			}
		}
	}
	return all
}

// barredReplicas asks the replicas of Sentinel's list for their versions. A silent one cannot be compared.
// It returns an error if no replica is left to promote.
func (s *server) barredReplicas(ctx context.Context, replicas []fields) (barred, error) {
	infos := map[string]fields{}
	var mu sync.Mutex // guards infos
	var asking sync.WaitGroup
	for _, r := range replicas {
		if !r.answers() {
			continue
		}
		peer := s.peer(r.address())
		asking.Go(func() {
			if info, err := peer.info(ctx, "server"); err == nil {
				mu.Lock()
				defer mu.Unlock()
				infos[r.address()] = info
			}
		})
	}
	asking.Wait()
	return barredAmong(s.state, infos).leavingOne(s.in, replicas)
}

// leavingOne returns b if it leaves a replica to promote. Otherwise it returns an error, or bars none if that is accepted.
func (b barred) leavingOne(in *driver.Instance, replicas []fields) (barred, error) {
	reasons := b.againstEach(replicas)
	switch {
	case len(reasons) == 0:
		return b, nil
	case in.Getenv("ALLOW_OUTAGE") == "yes", in.Getenv(recipe.MayStrandKey) == "yes":
		return nil, nil
	}
	return nil, fmt.Errorf("%w: %s: upgrade that instance first, give the oldest replica a replica-priority above 0, "+
		"or accept an empty replica with ALLOW_OUTAGE=yes in %s", driver.ErrStrands, strings.Join(reasons, "; "), in.EnvFile())
}

func (b barred) has(replica fields) bool { return b[replica.address()] != "" }

// againstEach returns the reasons against the promotable replicas, or nil if one of them is not barred.
func (b barred) againstEach(replicas []fields) (reasons []string) {
	for _, r := range replicas {
		switch {
		case !r.promotable():
		case !b.has(r):
			return nil
		default:
			reasons = append(reasons, b[r.address()])
		}
	}
	return reasons
}

// checkPriorities returns an error if Sentinel, by its list, might promote a barred replica.
func (b barred) checkPriorities(replicas []fields) error {
	for _, r := range replicas {
		precedes := func(other fields) bool {
			return other.promotable() && other.number("slave-priority") < r.number("slave-priority")
		}
		if b.has(r) && r.promotable() && !slices.ContainsFunc(replicas, precedes) {
			return fmt.Errorf("%s, which the sentinel might promote: allow CONFIG SET there, or set its replica-priority to 0", b[r.address()])
		}
	}
	return nil
}
