package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	tailWrites = 20
	largeEntry = 500_000 // bytes: eight fill one message of Raft
)

// tail leaves a leader with entries that are never committed: its followers are killed, it takes
// writes and is killed too, and it returns after they have elected another leader.
type tail struct {
	bytes int // of each write
	// away is done while the former leader is down, through the new one. It may be nil.
	away func(ctx context.Context, t *trial, leader *lab.Member) error
	// back starts the former leader. If it is nil, the member is simply started.
	back func(ctx context.Context, t *trial, former *lab.Member) error
}

func drawTail(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, tl := drawMoment(r, s), tail{bytes: one(r, []int{10, largeEntry})}
	s.what = fmt.Sprintf("writes of %d bytes, %s", tl.bytes, at)
	s.strike = []strike{tl.at(at)}
}

// drawCompaction has a tail meet a log that was cut to nothing, as unstaging does. It comes before
// the clients start: their writes would soon outgrow the tail, and hide a member that is stuck on it.
func drawCompaction(a *artifacts, r *rand.Rand, n int, s *scenario) {
	tl, first := tail{bytes: 10}, r.IntN(2) == 0
	s.what = "after an uncommitted tail"
	if first {
		s.what = "before an uncommitted tail"
	} else {
		tl.away = func(ctx context.Context, t *trial, leader *lab.Member) error { return t.unstage(ctx, leader) }
	}
	s.before = func(ctx context.Context, t *trial) error {
		_, err := t.staged(ctx, t.file)
		if err == nil && first {
			err = t.unstage(ctx, t.c.Members[t.via])
		}
		if err == nil {
			err = tl.leave(ctx, t)
		}
		if err != nil {
			return err
		}
		return t.checkEachCanStop(ctx)
	}
}

// drawLogFull has the former leader return with a full disk, to more entries than one message holds.
func drawLogFull(a *artifacts, r *rand.Rand, n int, s *scenario) {
	long := between(r, time.Second, 5*time.Second)
	s.what = fmt.Sprintf("for %s, over an uncommitted tail", long)
	s.prepare = func(m *lab.Member) error { return small(m.Data()) }
	s.between = tail{bytes: one(r, []int{10, largeEntry}),
		away: func(ctx context.Context, t *trial, leader *lab.Member) error {
			t.burst(ctx, leader, "kept", largeEntry)(answer)
			return nil
		},
		back: func(ctx context.Context, t *trial, former *lab.Member) error { return t.returnFull(ctx, former, long) },
	}.leave
}

func (tl tail) at(when moment) strike {
	return func(ctx context.Context, t *trial) error {
		if !when.await(ctx, t) {
			return nil
		}
		if err := tl.leave(ctx, t); ctx.Err() == nil {
			return err
		}
		return nil // the upgrade has ended, and heal starts the members
	}
}

func (tl tail) leave(ctx context.Context, t *trial) (err error) {
	former := memberRole{leads: true}.find(ctx, t)
	followers := t.others(former)
	send := t.burst(ctx, former, "uncommitted", tl.bytes)
	for _, m := range followers {
		t.journal.markDown(m, "killed")
		m.Signal(syscall.SIGKILL) // at once: the leader steps down within half a second. Kill follows
	}
	send(time.Second)
	t.journal.markDown(former, "killed with an uncommitted tail")
	for _, m := range t.c.Members {
		err = errors.Join(err, m.Kill(context.WithoutCancel(ctx)))
	}
	if err := errors.Join(err, t.revive(followers[0]), t.revive(followers[1])); err != nil {
		return err
	}
	if err := t.writes(ctx, followers[0]); err != nil {
		return err
	}
	if tl.away != nil {
		if err := tl.away(ctx, t, memberRole{leads: true}.find(ctx, t)); err != nil {
			return err
		}
	}
	if tl.back != nil {
		return tl.back(ctx, t, former)
	}
	return t.restart(ctx, former)
}

// burst opens connections to m. Send creates a profile over each, and waits that long for the answers.
func (t *trial) burst(ctx context.Context, m *lab.Member, prefix string, bytes int) (send func(wait time.Duration)) {
	var conns []*lab.Conn
	for range tailWrites {
		if conn, err := lab.Dial(ctx, m.API, t.c.CA); err == nil {
			conns = append(conns, conn)
		}
	}
	return func(wait time.Duration) {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		var sent sync.WaitGroup
		for i, conn := range conns {
			sent.Go(func() {
				defer conn.Close()
				body := fmt.Sprintf(`{"Name":"%s-%d","Params":{"filler":%q}}`, prefix, i, strings.Repeat("x", bytes))
				conn.Do(ctx, lab.Text("POST", "/api/v3/profiles", t.c.Auth, body)) // the judge compares the members' records
			})
		}
		sent.Wait()
	}
}

// unstage deletes the staged package, and waits until the running members have cut it from their logs.
func (t *trial) unstage(ctx context.Context, through *lab.Member) error {
	return lab.Until(ctx, "the package to be unstaged", func() (bool, error) {
		a, err := t.c.Unstage(ctx, through)
		t.journal.note("unstage: %d %.200s %v", a.Status, a.Body, err)
		for _, m := range t.c.Members {
			if _, runs := m.Daemon(); runs && len(archives(m)) > 0 {
				return false, fmt.Errorf("%s still has the package", m.Name)
			}
		}
		return err == nil && (a.Status == http.StatusOK || a.Status == http.StatusNotFound), err
	})
}

// returnFull starts m, and fills its disk before it hears from the others.
func (t *trial) returnFull(ctx context.Context, m *lab.Member, long time.Duration) error {
	i := t.net.of(m)
	if err := errors.Join(t.net.sever(i, cutPeer), m.Start()); err != nil {
		return err
	}
	err := lab.Until(ctx, m.Name+" to open its log", func() (bool, error) {
		ask, cancel := context.WithTimeout(ctx, askFor)
		defer cancel()
		_, err := m.Ready(ask)
		return err != nil && strings.Contains(err.Error(), "there is no leader"), err
	})
	if err != nil {
		return err
	}
	t.journal.note("%s: full: %s", m.Name, m.Data())
	err = errors.Join(fill(m.Data()), t.net.join(i))
	pass(ctx, long)
	return errors.Join(err, spare(m.Data()), t.revive(m))
}
