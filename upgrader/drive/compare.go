package drive

import (
	"context"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in compare*.go detects members whose records have diverged. The leader has every member compute
// a digest of its records at the same log index, and compares the digests. A Comparer does so
// periodically and on request: before a start, during an upgrade, and to verify a cluster.
//
// A member that disagrees with the majority is told so, and takes itself out of service.

// Comparer compares the members' records. The leader does so periodically, not only during upgrades and
// verification (rule S30). It writes to the log only when the members cannot otherwise agree on an index.
type Comparer struct {
	*node.Node

	schedule  schedule
	unmatched int // consecutive comparisons without a common index
	outvoted  map[string]outvotes

	mu     sync.Mutex        // guards differ
	differ map[string]string // see Differ
}

// NewComparer returns a Comparer and registers its member-to-member handlers.
func NewComparer(n *node.Node) *Comparer {
	c := &Comparer{Node: n, outvoted: map[string]outvotes{}}
	c.Cluster.Handle(pathDigest, c.handleDigest)
	c.Cluster.Handle(pathRecords, c.handleRecords)
	c.Cluster.Handle(pathCompared, c.handleResult)
	return c
}

// Run compares the members' records periodically until ctx is done.
func (c *Comparer) Run(ctx context.Context) error {
	for tick := time.Tick(pollInterval); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick:
		}
		if err := c.Attend(ctx, time.Now()); err != nil && ctx.Err() == nil {
			c.Log.Warn("could not compare the members' records", "error", err)
		}
	}
}

// Differ returns the findings of the last comparison, with remedies, by member id. The key "" concerns the
// whole cluster.
func (c *Comparer) Differ() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.differ
}

// Attend runs a comparison if one is due.
func (c *Comparer) Attend(ctx context.Context, now time.Time) error {
	if !c.Cluster.Leading() {
		c.schedule, c.unmatched = schedule{}, 0
		return nil
	}
	p, err := c.Look()
	if err != nil || p.OwnStaging() != nil || rolling(p) {
		return err // an upgrade does its own comparison before each turn
	}
	index, due := c.schedule.due(c.Records.Applied(), now)
	if !due {
		return nil
	}
	r, took, err := c.compare(ctx, p, index)
	if err != nil {
		return err
	}
	c.schedule.done(r.Index, now, took, len(r.Differ) > 0 || c.unmatched > 0)
	c.broadcast(ctx, p, r)
	return nil
}

// rolling reports whether an upgrade is in progress and not paused between turns.
func rolling(p ledger.Picture) bool {
	up := p.OwnOrRelease()
	return up != nil && rollout.UnderWay(up) && (up.Turn != nil || up.Paused == nil)
}

// unmatchedLimit is the number of comparisons without a common index after which the leader writes a mark: a
// log entry at which every member takes its digest. The mark is needed because a snapshot's index includes
// entries that change no record, so a member's index may stay ahead of the others' until the next write.
const unmatchedLimit = 2

// compare compares the records at an index. took is the time that this member's digest took.
func (c *Comparer) compare(ctx context.Context, p ledger.Picture, index uint64) (r compared, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, CompareLimit+askLimit)
	defer cancel()
	q := recordsRequest{Index: index, Marked: c.unmatched >= unmatchedLimit}
	if q.Marked {
		if q.Index, err = c.Mark(ctx); err != nil {
			return r, 0, err
		}
	}
	digests, took, unmatched := c.collectDigests(ctx, p, q)
	if c.unmatched++; !unmatched {
		c.unmatched = 0
	}
	r = c.judge(p, q.Index, digests)
	c.keepOldFindings(&r, p, digests)
	return r, took, nil
}

// keepOldFindings carries over the findings about members that did not respond, since those findings may be
// why the members left service.
func (c *Comparer) keepOldFindings(r *compared, p ledger.Picture, digests map[string]recordsDigest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, what := range c.differ {
		_, member := p.Members[id]
		if _, answered := digests[id]; member && !answered {
			r.Differ[id] = what
		}
	}
}

// collectDigests asks all members for their digests, and omits those that do not respond. unmatched reports
// whether a member had no digest at that index.
func (c *Comparer) collectDigests(ctx context.Context, p ledger.Picture, q recordsRequest) (digests map[string]recordsDigest, took time.Duration, unmatched bool) {
	digests = map[string]recordsDigest{}
	began := time.Now()
	var mu sync.Mutex // guards the results
	var wg sync.WaitGroup
	for id := range p.Members {
		wg.Go(func() {
			var d recordsDigest
			err := c.Cluster.Call(ctx, id, pathRecords, q, &d)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				digests[id] = d
			}
			if id == c.Self.ID {
				took = time.Since(began)
			}
			unmatched = unmatched || model.KindOf(err) == model.Conflict
		})
	}
	wg.Wait()
	return digests, took, unmatched
}

// broadcast sends the result to all members. This member applies the result last, because the result may take
// it out of service.
func (c *Comparer) broadcast(ctx context.Context, p ledger.Picture, r compared) {
	for id, what := range r.Differ {
		c.Log.Error("the members' records differ", "index", r.Index, "member", p.Members[id].Name, "finding", what)
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var mu sync.Mutex // guards outvoted
	var wg sync.WaitGroup
	for id := range p.Members {
		if id == c.Self.ID {
			continue
		}
		wg.Go(func() {
			var a resultResponse
			if err := c.Cluster.Call(ctx, id, pathCompared, r, &a); err != nil || !a.Out {
				return // a member that is down gets the next result
			}
			mu.Lock()
			defer mu.Unlock()
			c.outvoted[id] = outvotes{times: c.outvoted[id].recent() + 1, last: time.Now()}
		})
	}
	wg.Wait()
	c.applyResult(r)
}
