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
	largeEntry = 500_000 // bytes; eight entries fill one Raft message
)

// tail is a fault that leaves a leader with uncommitted entries. Its followers are killed, then it takes
// writes and is killed too. It returns after the followers have elected another leader.
type tail struct {
	bytes int // of each write
	// away, if set, runs against the new leader while the former leader is down.
	away func(ctx context.Context, t *clusterRun, leader *lab.Member) error
	// back starts the former leader. If it is nil, the member is simply started.
	back func(ctx context.Context, t *clusterRun, former *lab.Member) error
}

func drawTail(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, tl := drawMoment(r, s), tail{bytes: one(r, []int{10, largeEntry})}
	s.what = fmt.Sprintf("writes of %d bytes, %s", tl.bytes, at)
	s.injectors = []injector{tl.at(at)}
}

// drawCompaction combines an uncommitted log tail with the full log compaction that unstaging causes. It runs
// before the clients start, because their writes would soon make the log longer than that tail, and so hide a
// member that is stuck on it.
func drawCompaction(a *artifacts, r *rand.Rand, n int, s *scenario) {
	tl, first := tail{bytes: 10}, r.IntN(2) == 0
	s.what = "after an uncommitted tail"
	if first {
		s.what = "before an uncommitted tail"
	} else {
		tl.away = func(ctx context.Context, t *clusterRun, leader *lab.Member) error { return t.unstage(ctx, leader) }
	}
	s.before = func(ctx context.Context, t *clusterRun) error {
		_, err := t.staged(ctx, t.file)
		if err == nil && first {
			err = t.unstage(ctx, t.c.Members[t.via])
		}
		if err == nil {
			err = tl.cleanUp(ctx, t)
		}
		if err != nil {
			return err
		}
		return t.checkEachCanStop(ctx)
	}
}

// drawLogFull restarts the former leader with a full disk, when it is more than one Raft message behind.
func drawLogFull(a *artifacts, r *rand.Rand, n int, s *scenario) {
	length := between(r, time.Second, 5*time.Second)
	s.what = fmt.Sprintf("for %s, over an uncommitted tail", length)
	s.prepare = func(m *lab.Member) error { return mountSmallDisk(m.Data()) }
	s.between = tail{bytes: one(r, []int{10, largeEntry}),
		away: func(ctx context.Context, t *clusterRun, leader *lab.Member) error {
			t.burst(ctx, leader, "kept", largeEntry)(requestTimeout)
			return nil
		},
		back: func(ctx context.Context, t *clusterRun, former *lab.Member) error {
			return t.restartWithFullDisk(ctx, former, length)
		},
	}.cleanUp
}

func (tl tail) at(when moment) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !when.await(ctx, t) {
			return nil
		}
		if err := tl.cleanUp(ctx, t); ctx.Err() == nil {
			return err
		}
		return nil // the upgrade has ended, and heal starts the members
	}
}

func (tl tail) cleanUp(ctx context.Context, t *clusterRun) (err error) {
	former := memberRole{leads: true}.find(ctx, t)
	followers := t.others(former)
	send := t.burst(ctx, former, "uncommitted", tl.bytes)
	for _, m := range followers {
		t.journal.markDown(m, "killed")
		m.Signal(syscall.SIGKILL) // kill at once, because the leader steps down within half a second; Kill waits for the exit below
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

// burst opens connections to m. send creates a profile over each, and waits up to wait for the responses.
func (t *clusterRun) burst(ctx context.Context, m *lab.Member, prefix string, bytes int) (send func(wait time.Duration)) {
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
func (t *clusterRun) unstage(ctx context.Context, through *lab.Member) error {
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

// restartWithFullDisk starts m, and fills its disk before it hears from the others.
func (t *clusterRun) restartWithFullDisk(ctx context.Context, m *lab.Member, length time.Duration) error {
	i := t.net.of(m)
	if err := errors.Join(t.net.sever(i, cutPeer), m.Start()); err != nil {
		return err
	}
	err := lab.Until(ctx, m.Name+" to open its log", func() (bool, error) {
		ask, cancel := context.WithTimeout(ctx, pollTimeout)
		defer cancel()
		_, err := m.Ready(ask)
		return err != nil && strings.Contains(err.Error(), "there is no leader"), err
	})
	if err != nil {
		return err
	}
	t.journal.note("%s: full: %s", m.Name, m.Data())
	err = errors.Join(fill(m.Data()), t.net.join(i))
	sleep(ctx, length)
	return errors.Join(err, removeFiller(m.Data()), t.revive(m))
}
