package compare

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Records are this member's.
type Records interface {
	// Applied returns the index of the log that the records are at.
	Applied() uint64
	WaitApplied(ctx context.Context, index uint64) error
	// WantDigest has the records digested when they come to an index, without a mark in the log.
	WantDigest(index uint64) error
	DigestAt(index uint64) (digest string, known bool)
}

// Service is this member's.
type Service interface {
	// Fault returns why the member is out of service, or nil.
	Fault() error
	// Outvoted ends its service: a majority has other records at an index. Again: it has taken
	// theirs often enough, and waits for a person.
	Outvoted(index uint64, again bool)
}

// Cluster is what a Comparer asks of the member's place in the cluster.
type Cluster interface {
	Leading() bool
	Voters() []string
	// Propose commits a command and returns when it is applied here.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// Call asks another member, or this one.
	Call(ctx context.Context, member, path string, in, out any) error
	// Handle answers such calls.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// Config is what a Comparer is made of.
type Config struct {
	Self    model.Member
	Records Records
	Service Service
	Cluster Cluster
	Look    func() (ledger.Picture, error) // at the records as of now
	Log     *slog.Logger
}

// Comparer compares the members' records: all the time while this member leads, not only in
// upgrades and by verify (S30). Nothing of that goes into the log, except where the members
// cannot find a common index without.
type Comparer struct {
	Config
	pace      pace
	unmatched int // comparisons in succession without a common index
	outvoted  map[string]outvotes

	mu     sync.Mutex        // held for differ
	differ map[string]string // see Differ
}

// New makes a Comparer, and registers what it answers to other members.
func New(config Config) *Comparer {
	c := &Comparer{Config: config, outvoted: map[string]outvotes{}}
	c.Cluster.Handle(pathDigest, c.answerDigest)
	c.Cluster.Handle(pathRecords, c.answerRecords)
	c.Cluster.Handle(pathCompared, c.answerCompared)
	return c
}

// Run compares the members' records for as long as ctx lasts.
func (c *Comparer) Run(ctx context.Context) error {
	for tick := time.Tick(lookEvery); ; {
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

// Differ returns whose records differ from the others', as last compared, by id, with what to
// do; "" is all of them.
func (c *Comparer) Differ() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.differ
}

// Attend compares if it is time to.
func (c *Comparer) Attend(ctx context.Context, now time.Time) error {
	if !c.Cluster.Leading() {
		c.pace, c.unmatched = pace{}, 0
		return nil
	}
	p, err := c.Look()
	if err != nil || p.Staging != nil || rolling(p) {
		return err // an upgrade compares by itself before each next member
	}
	index, due := c.pace.due(c.Records.Applied(), now)
	if !due {
		return nil
	}
	r, took, err := c.compare(ctx, p, index)
	if err != nil {
		return err
	}
	c.pace.done(r.Index, now, took, len(r.Differ) > 0 || c.unmatched > 0)
	c.tell(ctx, p, r)
	return nil
}

// rolling reports whether an upgrade goes on and nobody has stopped it for now.
func rolling(p ledger.Picture) bool {
	up := p.Record()
	return up != nil && rollout.UnderWay(up) && (up.Turn != nil || up.Paused == nil)
}

// unmatchedLimit is how often the members may have no common index before a mark in the
// log gives them one. A snapshot counts entries that change no record, so that one
// member may be ahead of the others until the next write.
const unmatchedLimit = 2

// compare has the records compared at an index; took is how long this member worked on it.
func (c *Comparer) compare(ctx context.Context, p ledger.Picture, index uint64) (r compared, took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, Limit+askLimit)
	defer cancel()
	q := recordsQuestion{Index: index, Marked: c.unmatched >= unmatchedLimit}
	if q.Marked {
		if q.Index, err = c.Mark(ctx); err != nil {
			return r, 0, err
		}
	}
	digests, took, unmatched := c.ask(ctx, p, q)
	if c.unmatched++; !unmatched {
		c.unmatched = 0
	}
	r = c.judge(p, q.Index, digests)
	c.remember(&r, p, digests)
	return r, took, nil
}

// remember keeps what people were told of a member that does not answer: it may have left
// service for it.
func (c *Comparer) remember(r *compared, p ledger.Picture, digests map[string]recordsDigest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, what := range c.differ {
		_, member := p.Members[id]
		if _, answered := digests[id]; member && !answered {
			r.Differ[id] = what
		}
	}
}

// ask asks all members. One that does not answer is not compared; unmatched reports
// whether one had no digest at that index.
func (c *Comparer) ask(ctx context.Context, p ledger.Picture, q recordsQuestion) (digests map[string]recordsDigest, took time.Duration, unmatched bool) {
	digests = map[string]recordsDigest{}
	began := time.Now()
	var mu sync.Mutex // held for the results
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

// tell tells all members, this one last: it may be the one that is outvoted.
func (c *Comparer) tell(ctx context.Context, p ledger.Picture, r compared) {
	for id, what := range r.Differ {
		c.Log.Error("the members' records differ", "index", r.Index, "member", p.Members[id].Name, "finding", what)
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var mu sync.Mutex // held for outvoted
	var wg sync.WaitGroup
	for id := range p.Members {
		if id == c.Self.ID {
			continue
		}
		wg.Go(func() {
			var a comparedAnswer
			if err := c.Cluster.Call(ctx, id, pathCompared, r, &a); err != nil || !a.Out {
				return // one that is down is told the next time
			}
			mu.Lock()
			defer mu.Unlock()
			c.outvoted[id] = outvotes{times: c.outvoted[id].lately() + 1, last: time.Now()}
		})
	}
	wg.Wait()
	c.heed(r)
}
