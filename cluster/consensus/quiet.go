package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// quietLimit is how long a follower that has everything is sent nothing more. Its
// heartbeats go on meanwhile: raft sends them apart from this.
const quietLimit = 10 * time.Second

// quiet holds back what has been said. With a commitTimeout of a few milliseconds, which has
// followers apply a write at once, raft tells each follower two hundred times a second that
// nothing is new; in an idle cluster that was most of what a member did.
type quiet struct {
	life context.Context
	last func() (uint64, error) // index of the log here

	mu   sync.Mutex // held for what follows
	news chan struct{}
	told map[raft.ServerID]told
	open time.Time // until then nothing is held
}

// told is that a follower has the log up to its end, and knows that all of it is committed.
type told struct{ term, end uint64 }

func newQuiet(life context.Context, last func() (uint64, error)) *quiet {
	return &quiet{life: life, last: last, news: make(chan struct{}), told: map[raft.ServerID]told{}}
}

// everything is what a request tells, if it says that there is no more to come. Heartbeats
// name no entry.
func everything(q *raft.AppendEntriesRequest) (t told, is bool) {
	return told{q.Term, q.PrevLogEntry}, len(q.Entries) == 0 && q.PrevLogEntry > 0 && q.PrevLogEntry == q.LeaderCommitIndex
}

// hold returns when a request should be sent: at once unless the follower knows it all.
func (q *quiet) hold(id raft.ServerID, r *raft.AppendEntriesRequest) {
	all, is := everything(r)
	q.mu.Lock()
	news, known := q.news, q.told[id] == all && !time.Now().Before(q.open)
	q.mu.Unlock()
	if !is || !known {
		return
	}
	// Whoever appends calls again before and after: what is not in the log yet ends the wait.
	// A log that was compacted to nothing, as after unstaging, ends at 0.
	if end, err := q.last(); err != nil || end != all.end && end != 0 {
		return
	}
	select {
	case <-news:
	case <-time.After(quietLimit):
	case <-q.life.Done():
	}
}

// heard notes what a follower has confirmed.
func (q *quiet) heard(id raft.ServerID, r *raft.AppendEntriesRequest) {
	if all, is := everything(r); is {
		q.mu.Lock()
		q.told[id] = all
		q.mu.Unlock()
	}
}

// unheard notes that a follower did not answer: it may have been started again, and have
// forgotten what is committed.
func (q *quiet) unheard(id raft.ServerID) {
	q.mu.Lock()
	_, held := q.told[id]
	delete(q.told, id)
	q.mu.Unlock()
	if held {
		q.stir()
	}
}

// stir ends every wait: there may be more to tell.
func (q *quiet) stir() {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.news)
	q.news = make(chan struct{})
}

// suspend ends every wait, and allows no new one for a while.
func (q *quiet) suspend(long time.Duration) {
	q.mu.Lock()
	q.open = time.Now().Add(long)
	q.mu.Unlock()
	q.stir()
}

// repeat has every follower told again.
func (q *quiet) repeat() {
	q.mu.Lock()
	clear(q.told)
	q.mu.Unlock()
	q.stir()
}
