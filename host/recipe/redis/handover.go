package redis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
)

const (
	handOverLimit = 2 * time.Minute  // for all attempts, and again for the replicas to follow
	stepLimit     = 5 * time.Second  // for the replicas to catch up, and again for the promotion
	cancelLimit   = 30 * time.Second // for the end of a failover that hangs
	pauseMillis   = "60000"          // outlasts the steps of an attempt
	questionLimit = 2 * time.Second  // of one question that is repeated
	pollEvery     = 50 * time.Millisecond
)

// failover moves the primary's role to a replica. SENTINEL FAILOVER alone loses acknowledged writes. This pauses
// writes until the replicas have them all, and makes this instance a replica before it lifts the pause. Writes are
// paused only once sentinels and replicas are ready, and a failover that hangs is cancelled and requested again.
type failover struct {
	*server
	group     group
	barred    barred
	followers []string // the replicas that were up to date before the pause
}

// checkHandOver returns an error for a primary that cannot pause writes alone. Before 6.2 a pause also blocks Sentinel and the
// command that ends the primary's role, and cannot be lifted, so clients could write between its end and that command.
func (f fields) checkHandOver() error {
	if !f.leads() || !manifest.Lower(f.version(), "6.2") {
		return nil
	}
	return fmt.Errorf("a primary of %s cannot hand over without losing writes: that needs Redis 6.2 or later; "+
		"upgrade Redis, or stop the writers, move the role with SENTINEL FAILOVER, and work on the replicas only", f.product())
}

func handOver(ctx context.Context, s *server) (err error) {
	if !s.state.leads() {
		return nil
	}
	if err := s.state.checkHandOver(); err != nil {
		return err
	}
	f := failover{server: s}
	if f.group, err = s.findGroup(ctx); err != nil {
		return err
	}
	if err := driver.Await(ctx, listingTime, pollEvery, func(ctx context.Context) error {
		if f.group.lists(ctx, s.state["run_id"]) {
			return nil
		}
		return fmt.Errorf("the sentinel does not list this instance in the group %s: correct MASTER_NAME and SENTINEL_* in %s", f.group.name, s.in.EnvFile())
	}); err != nil {
		return err
	}
	replicas, err := f.group.replicas(ctx)
	if err != nil {
		return sentinelKind.explain(s.in, err)
	}
	if f.barred, err = s.barredReplicas(ctx, replicas); err != nil {
		return err
	}
	successor, restore := "", s.prefer(ctx, f.group, replicas, f.barred)
	defer func() {
		if err := restore(successor != ""); err != nil { // the undrain of that replica's host tries again
			fmt.Fprintln(s.in.Stdout, "restore a replica's priority:", err)
		}
	}()
	if successor, err = f.promote(ctx); successor == "" {
		return err
	}
	if err := f.follow(context.WithoutCancel(ctx), successor); err != nil {
		return err
	}
	return f.awaitFollowers(ctx, successor)
}

// promote returns the new primary's address, with writes still paused. It returns "" and no error if Sentinel has
// made this instance a replica meanwhile.
func (f *failover) promote(ctx context.Context) (string, error) {
	var why error
	for deadline := time.Now().Add(handOverLimit); time.Now().Before(deadline) && ctx.Err() == nil; {
		successor, err := f.successor(ctx)
		if successor != "" {
			return successor, nil
		}
		info, ownErr := f.info(ctx, "replication")
		switch {
		case ownErr == nil && !info.leads():
			return "", nil
		case len(f.state.replicas()) == 0:
			return "", errors.New("no replica is online")
		}
		if why = errors.Join(err, ownErr); why == nil {
			why = f.ready(ctx, info)
		}
		if why != nil {
			sleep.For(ctx, 500*time.Millisecond)
			continue
		}
		if successor, why = f.attempt(ctx); successor != "" || errors.Is(why, errUndecided) {
			return successor, why
		}
		f.do(context.WithoutCancel(ctx), "client", "unpause") // otherwise the pause ends by itself
		sleep.For(ctx, 2*time.Second)
	}
	return "", fmt.Errorf("no failover in time: %w", errors.Join(why, ctx.Err()))
}

// successor returns the address of the former replica that Sentinel names as the primary, or "" if it names this instance.
func (f *failover) successor(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, questionLimit)
	defer cancel()
	address, err := f.group.primary(ctx)
	if err != nil {
		return "", err
	}
	switch info, err := f.peer(address).info(ctx); {
	case err != nil:
		return "", fmt.Errorf("ask %s, the primary of %s: %w", address, f.group.name, err)
	case info["run_id"] == f.state["run_id"]:
		return "", nil
	case info.leads() && info["master_replid2"] == f.state["master_replid"]:
		return address, nil
	}
	return "", fmt.Errorf("%s, the primary of %s, was not this instance's replica", address, f.group.name)
}

// tilted reports whether Sentinel is in TILT mode, or silent. For 30 s after a stall it accepts a failover and puts it off.
func (f *failover) tilted(ctx context.Context) bool {
	info, _ := f.group.sentinel.info(ctx, "sentinel")
	return info["sentinel_tilt"] != "0"
}

// ready returns the reason not to pause writes now, or nil. info is this instance's.
func (f *failover) ready(ctx context.Context, info fields) error {
	state, _ := f.group.state(ctx)
	replicas, _ := f.group.replicas(ctx)
	switch {
	case f.tilted(ctx):
		return errors.New("the sentinel is in TILT mode or does not answer")
	case state["flags"] != "master":
		return errors.New("the sentinel does not see this primary, or is in a failover")
	case !slices.ContainsFunc(replicas, fields.promotable):
		return errors.New("the sentinel sees no replica to promote")
	case f.twoPrimaries(ctx):
		return errors.New("a sentinel sees two primaries")
	}
	if err := f.group.ask(ctx, "ckquorum"); err != nil {
		return err
	}
	late, err := f.barredReplicas(ctx, replicas) // one may have come back meanwhile
	if err != nil {
		return err
	}
	for _, b := range []barred{f.barred, late} {
		if err := b.checkPriorities(replicas); err != nil {
			return err
		}
	}
	written := info.number("master_repl_offset")
	f.followers = nil
	for _, r := range info.replicas() {
		if f.catchUp(ctx, questionLimit, written, r.address()) == nil {
			f.followers = append(f.followers, r.address())
		}
	}
	for _, address := range candidates(info.replicas(), replicas) {
		if !slices.Contains(f.followers, address) {
			return fmt.Errorf("the replica %s lags or does not answer, and might be promoted: repair or stop it", address)
		}
	}
	return nil
}

// twoPrimaries reports whether another sentinel takes a replica for a primary, as it may for 10 s after a failover.
// It would undo that replica's promotion.
func (f *failover) twoPrimaries(ctx context.Context) bool {
	others, _ := f.group.sentinel.list(ctx, "sentinels", f.group.name)
	return slices.ContainsFunc(others, func(other fields) bool {
		ctx, cancel := context.WithTimeout(ctx, questionLimit)
		defer cancel()
		replicas, _ := group{f.group.name, f.group.sentinel.peer(other.address())}.replicas(ctx)
		return slices.ContainsFunc(replicas, func(r fields) bool { return r["role-reported"] == "master" })
	})
}

// candidates returns the addresses of the replicas that Sentinel might promote. online are those of the primary,
// and known are Sentinel's.
func candidates(online, known []fields) []string {
	all := map[string]bool{}
	for _, r := range online {
		all[r.address()] = true
	}
	for _, r := range known {
		if r.number("slave-priority") == 0 {
			delete(all, r.address())
		} else if r.promotable() {
			all[r.address()] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// catchUp waits until some replicas have reached an offset. A replica reports its offset only once a second, so
// asking it shortens the pause.
func (f *failover) catchUp(ctx context.Context, limit time.Duration, offset int64, addresses ...string) error {
	return driver.Await(ctx, limit, pollEvery, func(ctx context.Context) error {
		own, _ := f.info(ctx, "replication")
		for _, address := range addresses {
			if slices.ContainsFunc(own.replicas(), func(r fields) bool { return r.address() == address && r.number("offset") >= offset }) {
				continue
			}
			question, cancel := context.WithTimeout(ctx, questionLimit/2)
			info, _ := f.peer(address).info(question, "replication")
			cancel()
			if info["master_replid"] != f.state["master_replid"] || info.number("slave_repl_offset") < offset {
				return fmt.Errorf("the replica %s did not catch up within %v", address, limit)
			}
		}
		return nil
	})
}

var errUndecided = errors.New("the failover neither ended nor could be cancelled; the pause of writes ends by itself")

// attempt pauses writes and requests a failover. It returns the new primary's address, or else an error. Writes may
// resume after any error but errUndecided.
func (f *failover) attempt(ctx context.Context) (successor string, err error) {
	known, err := f.group.replicas(ctx)
	if err != nil {
		return "", err
	}
	if err := f.do(ctx, "client", "pause", pauseMillis, "write").Err(); err != nil {
		return "", fmt.Errorf("pause writes: %w", err)
	}
	info, err := f.info(ctx, "replication")
	if err == nil {
		err = f.catchUp(ctx, stepLimit, info.number("master_repl_offset"), candidates(info.replicas(), known)...)
	}
	if err != nil {
		return "", err
	}

	ctx = context.WithoutCancel(ctx) // a failover that was requested must be seen to its end
	why := errors.Join(errors.New("the sentinel promoted no replica"), f.group.ask(ctx, "failover"))
	cancelAt := time.Now().Add(stepLimit)
	if err := driver.Await(ctx, stepLimit+cancelLimit, pollEvery, func(ctx context.Context) error {
		state, stateErr := f.group.state(ctx)
		if successor, err = f.successor(ctx); successor != "" {
			return nil
		}
		if err := errors.Join(stateErr, err); err != nil || !strings.Contains(state["flags"], "failover_in_progress") {
			return err
		}
		if time.Now().After(cancelAt) || f.tilted(ctx) {
			// A reset ends a failover. Sentinel finds the replicas and the other sentinels again within 10 s.
			f.group.ask(ctx, "reset") // the next round shows the result
		}
		return errors.New("it is still in progress")
	}); err != nil {
		return "", fmt.Errorf("%w: %w", errUndecided, err)
	}
	if successor == "" {
		return "", why
	}
	return successor, nil
}

// follow makes this instance a replica, disconnects its clients, and lifts the pause.
func (f *failover) follow(ctx context.Context, successor string) error {
	host, port, _ := net.SplitHostPort(successor)
	noteErr := notePrimary(f.state["config_file"], host+" "+port)
	for _, command := range [][]string{{"replicaof", host, port}, {"client", "kill", "type", "normal"}, {"client", "unpause"}} {
		if err := f.do(ctx, command...).Err(); err != nil {
			return fmt.Errorf("%s: %w", strings.Join(command, " "), err)
		}
	}
	return errors.Join(noteErr, f.endSaveAtStop(ctx))
}

// awaitFollowers does not wait for this instance, which may be unable to read the data of a newer primary.
func (f *failover) awaitFollowers(ctx context.Context, successor string) error {
	return driver.Await(ctx, handOverLimit, pollEvery, func(ctx context.Context) error {
		info, err := f.peer(successor).info(ctx, "replication")
		for _, address := range f.followers {
			if address != successor && !slices.ContainsFunc(info.replicas(), func(r fields) bool { return r.address() == address }) {
				return errors.Join(fmt.Errorf("the replica %s does not follow %s: see its log", address, successor), err)
			}
		}
		return nil
	})
}
