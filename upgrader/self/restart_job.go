package self

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	healthLimit = time.Minute     // for all members to be healthy before a turn
	turnLimit   = 5 * time.Minute // time for a member to drain and re-execute; it gets the same time again to become healthy
)

// RestartProgress is the part of a jobs.Attempt that a restart uses.
type RestartProgress interface {
	Job() model.Job
	Log(format string, args ...any)
	Save(ctx context.Context, done, total int64, checkpoint string) error
}

// checkpoint is the state of a restart. Every member that comes before checkpoint.member in the restart order
// has been restarted.
type checkpoint struct {
	last   string // ID of the member that led at the start
	member string // ID of the member that is next, or has the turn
	boot   string // boot ID of the process that has the turn; "" before the turn
}

func (c checkpoint) String() string { return c.last + "/" + c.member + "/" + c.boot }

// parseCheckpoint returns the zero value for the beginning.
func parseCheckpoint(text string) (c checkpoint) {
	if parts := strings.Split(text, "/"); len(parts) == 3 {
		c = checkpoint{parts[0], parts[1], parts[2]}
	}
	return c
}

// order sorts the members into restart order: observers first, and the member whose ID equals the parameter
// last at the end. Ties are broken by ID, since a restart may change a name.
func order(members map[string]model.Member, last string) []model.Member {
	group := func(m model.Member) rollout.Group { return rollout.GroupOf(!m.Observer, m.ID == last) }
	return slices.SortedFunc(maps.Values(members), func(a, b model.Member) int {
		return cmp.Or(cmp.Compare(group(a), group(b)), cmp.Compare(a.ID, b.ID))
	})
}

// Run is the job's action. A failed restart is not retried, and the member that had the turn loses it.
func (r *Restarter) Run(ctx context.Context, a RestartProgress) error {
	run := &run{Restarter: r, progress: a, at: parseCheckpoint(a.Job().Checkpoint)}
	err := run.all(ctx)
	if err == nil || ctx.Err() != nil || errors.Is(err, jobs.ErrAgain) || errors.Is(err, jobs.ErrStale) {
		return err
	}
	// Clear the checkpoint, so that a retry starts over: any member's settings may have changed again.
	return stop{errors.Join(err, a.Save(ctx, run.done, run.total, ""))}
}

// run holds the state of a restart while one leader carries it out.
type run struct {
	*Restarter
	progress    RestartProgress
	at          checkpoint
	done, total int64
}

// save saves the checkpoint. It retries a failed write, since the quorum may be lost for a moment.
func (r *run) save(ctx context.Context) error {
	return retry(ctx, turnLimit, func(ctx context.Context) error {
		err := r.progress.Save(ctx, r.done, r.total, r.at.String())
		if errors.Is(err, jobs.ErrStale) {
			return stop{err}
		}
		return err
	})
}

func (r *run) all(ctx context.Context) error {
	p, err := r.Look()
	if err != nil {
		return err
	}
	if r.at.last == "" {
		if err := r.check(ctx, r.progress.Job().IgnoreQuorum); err != nil {
			return err
		}
		r.progress.Log("the settings of every member are valid")
		r.at.last = r.Self.ID
	}
	members := order(p.Members, r.at.last)
	first := slices.IndexFunc(members, func(m model.Member) bool { return r.at.member == "" || m.ID == r.at.member })
	if first < 0 {
		return fmt.Errorf("member %s was removed during the restart", r.at.member)
	}
	r.done, r.total = int64(first), int64(len(members))
	for _, m := range members[first:] {
		if r.at.member != m.ID {
			r.at.member, r.at.boot = m.ID, ""
		}
		if err := r.restart(ctx, m); err != nil {
			return err
		}
		r.done++
		r.progress.Log("%s: restarted, healthy and caught up (%d of %d)", m.Name, r.done, r.total)
	}
	return r.save(ctx)
}

func (r *run) restart(ctx context.Context, m model.Member) error {
	if r.at.boot == "" {
		if err := r.grant(ctx, m); err != nil {
			return err
		}
	}
	err := retry(ctx, turnLimit, func(ctx context.Context) error {
		var a turnAnswer
		switch err := r.Cluster.Call(ctx, m.ID, pathTurn, attemptOf(r.progress.Job()), &a); {
		case err != nil:
			return peer.Silence(err)
		case a.Boot != r.at.boot:
			return nil
		case a.Failure != "":
			return stop{fmt.Errorf("%s was not restarted, and keeps serving: %s", m.Name, a.Failure)}
		}
		return errors.New("its previous process still runs")
	})
	if err == nil {
		err = r.awaitCaughtUp(ctx, m)
	}
	if _, declined := err.(stop); err != nil && !declined {
		return fmt.Errorf("%s is not back %w; no other member is restarted: read its log, correct its settings, and start it with its supervisor", m.Name, err)
	}
	return err
}

// grant gives m the turn once every member is healthy. If m is the leader, it first transfers leadership, and
// the new leader grants the turn.
func (r *run) grant(ctx context.Context, m model.Member) error {
	if err := r.save(ctx); err != nil {
		return err
	}
	var own peer.Health
	err := retry(ctx, healthLimit, func(ctx context.Context) error {
		p, err := r.Look()
		if err != nil {
			return err
		}
		if err := upgrading(p); err != nil {
			return stop{err}
		}
		unhealthy := peer.Everyone(ctx, p.Members, func(ctx context.Context, other model.Member) []string {
			h, err := peer.Ask(ctx, r.Cluster, other.ID)
			if err != nil {
				return []string{peer.Finding(other, err).String()}
			}
			if other.ID == m.ID {
				own = h
			}
			return nil
		})
		if len(unhealthy) > 0 {
			return errors.New(strings.Join(unhealthy, "; "))
		}
		if m.ID == r.Self.ID && len(r.Cluster.Voters()) > 1 {
			return cmp.Or(r.Cluster.HandOver(ctx, ""), error(stop{jobs.ErrAgain}))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s was not restarted: %w", m.Name, err)
	}
	if r.at.boot = own.Boot; own.Boot == "" {
		return fmt.Errorf("%s was removed during the restart", m.Name)
	}
	r.progress.Log("%s: draining and restarting", m.Name)
	return r.save(ctx)
}

// awaitCaughtUp waits until m is healthy and has reached the log index that the leader had when m came back.
func (r *run) awaitCaughtUp(ctx context.Context, m model.Member) error {
	needed := r.Records.Applied()
	return retry(ctx, turnLimit, func(ctx context.Context) error {
		h, err := peer.Ask(ctx, r.Cluster, m.ID)
		if err == nil && h.Applied < needed {
			err = fmt.Errorf("it has applied %d of %d log entries", h.Applied, needed)
		}
		return err
	})
}
