package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	pausePath    = "/api/v3/system/upgrade/pause"
	resumePath   = "/api/v3/system/upgrade/resume"
	completePath = "/api/v3/system/upgrade/complete"
	rollbackPath = "/api/v3/system/upgrade/rollback"
)

// injector injects a fault and removes it. It stops early when ctx ends, and always removes the fault.
type injector func(ctx context.Context, t *clusterRun) error

// injectFaults runs all injectors of the scenario concurrently.
func (t *clusterRun) injectFaults(ctx context.Context) error {
	errs := make(chan error, len(t.injectors))
	for _, s := range t.injectors {
		go func() { errs <- s(ctx, t) }()
	}
	var all error
	for range t.injectors {
		all = errors.Join(all, <-errs)
	}
	return all
}

// moment is when an injector begins: a delay after the start, after a member first reaches a step, after an
// event, or after the migration starts.
type moment struct {
	step   string
	event  int  // wait for this many events "out" and "in"
	moving bool // wait for the migration
	after  time.Duration
}

func (m moment) String() string {
	switch {
	case m.moving:
		return m.after.String() + " after data was moved"
	case m.event > 0:
		return fmt.Sprintf("%s after event %d", m.after, m.event)
	case m.step == "":
		return "after " + m.after.String()
	}
	return m.after.String() + " after " + m.step
}

// await waits for the moment. It returns false if the upgrade ends first.
func (m moment) await(ctx context.Context, t *clusterRun) bool {
	for m.step != "" && !t.w.saw(m.step) || m.moving && !t.moving(ctx) || len(t.events("out", "in")) < m.event {
		if !sleep(ctx, pollInterval) {
			return false
		}
	}
	return sleep(ctx, m.after)
}

// sleep sleeps for d, and reports whether ctx is still live.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// memberRole selects a member by its role at the time of the fault.
type memberRole struct {
	holds bool // it began the latest turn; before the first turn, the other fields apply
	leads bool
	nth   int // index among the followers
}

func (w memberRole) String() string {
	if w.holds {
		return "the holder"
	}
	if w.leads {
		return "the leader"
	}
	return "a follower"
}

// find returns the selected member, or any member while there is no leader.
func (w memberRole) find(ctx context.Context, t *clusterRun) *lab.Member {
	if out := t.events("out"); w.holds && len(out) > 0 {
		return t.c.Named(out[len(out)-1].member)
	}
	for _, asked := range t.c.Members {
		ask, cancel := context.WithTimeout(ctx, pollTimeout)
		leader, err := t.c.Leader(ask, asked)
		cancel()
		if err != nil || leader == nil {
			continue
		}
		if w.leads {
			return leader
		}
		return t.c.Members[(t.net.of(leader)+1+w.nth)%t.members]
	}
	return t.c.Members[w.nth]
}

func (t *clusterRun) dead() (names []string) {
	for _, m := range t.c.Members {
		if _, runs := m.Daemon(); !runs {
			names = append(names, m.Name)
		}
	}
	return names
}

func (t *clusterRun) runLog() string {
	return fmt.Sprintf("%s\n%s\nevents: %v\n%s\n", t.what, t.journal, t.events(), t.describeStatus())
}

// describeStatus describes the last known status of the upgrade.
func (t *clusterRun) describeStatus() string {
	if t.w == nil {
		return "not begun"
	}
	t.w.mu.Lock()
	defer t.w.mu.Unlock()
	s := t.w.last
	return fmt.Sprintf("%s %s, waiting for %+v, members %+v\n%s", s.Status, s.Final, s.WaitingFor, s.Nodes, strings.Join(s.Transcript, "\n"))
}

// revive starts m unless its watcher already has.
func (t *clusterRun) revive(m *lab.Member) error {
	t.journal.markUp(m)
	if _, runs := m.Daemon(); runs {
		return nil
	}
	return m.Start()
}

// heal removes any fault that an injector has left.
func (t *clusterRun) heal(context.Context) (err error) {
	for i, m := range t.c.Members {
		err = errors.Join(err, t.net.join(i), removeFiller(m.Data()), removeFiller(m.Bin()))
	}
	t.resumeAll()
	for _, m := range t.c.Members {
		if t.journal.targeted(m.Name) {
			err = errors.Join(err, t.revive(m))
		}
	}
	return err
}

// resumeAll resumes all stopped processes.
func (t *clusterRun) resumeAll() {
	for _, m := range t.c.Members {
		all, _ := m.Processes()
		for _, p := range all {
			syscall.Kill(p.PID, syscall.SIGCONT)
		}
	}
}

// crashFault lets a member die at a crash point, and starts it again after a while.
func crashFault(w memberRole, leader int, downtime time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) error {
		m := t.c.Members[leader]
		if !w.leads {
			m = t.c.Members[(leader+1+w.nth)%size]
		}
		t.journal.target(m)
		if err := os.Mkdir(filepath.Dir(crashMarker(m)), 0o755); err != nil {
			return err
		}
		for !exists(crashMarker(m)) {
			if !sleep(ctx, pollInterval) {
				return nil // the crash point was not reached
			}
		}
		t.journal.markDown(m, "died at its crash point")
		sleep(ctx, downtime)
		return t.revive(m)
	}
}

// crashMarker returns the file in which a process records its crash. A process crashes only if it can create
// this file, so creating its directory enables exactly one crash.
func crashMarker(m *lab.Member) string { return filepath.Join(m.Dir, "crash", "note") }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// partition cuts a member off for a while.
func partition(at moment, w memberRole, c cut, length time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		m := w.find(ctx, t)
		t.journal.markDown(m, "cut off "+string(c))
		i := t.net.of(m)
		if err := t.net.sever(i, c); err != nil {
			return err
		}
		err := t.outage(ctx, length, i)
		t.journal.markUp(m)
		return errors.Join(err, t.net.join(i))
	}
}

// deliveryDelay is the time allowed for loopback requests to arrive before a process resumes.
const deliveryDelay = 30 * time.Millisecond

// freeze stops a member's process for a while.
func freeze(at moment, w memberRole, length time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		m := w.find(ctx, t)
		p, runs := m.Daemon()
		if !runs {
			return nil
		}
		t.journal.markDown(m, fmt.Sprintf("process %d stopped", p.PID))
		ask := t.l.prepareStaleReads(ctx, m)
		syscall.Kill(p.PID, syscall.SIGSTOP)
		err := t.outage(ctx, length, t.net.of(m))
		awaitResponses := ask()
		sleep(context.WithoutCancel(ctx), deliveryDelay)
		t.journal.markUp(m)
		syscall.Kill(p.PID, syscall.SIGCONT)
		awaitResponses()
		return err
	}
}

// full fills a disk of a member for a while.
func full(at moment, nth int, dir func(*lab.Member) string, length time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		m := t.c.Members[nth]
		t.journal.target(m) // not marked as down: the member notices only when it writes
		t.journal.note("%s: full: %s", m.Name, dir(m))
		err := fill(dir(m))
		sleep(ctx, length)
		return errors.Join(err, removeFiller(dir(m)), t.revive(m))
	}
}

// kill kills the daemons of members, with their watchers or without.
func kill(at moment, victims []int, watchers bool, downtime time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) (err error) {
		if !at.await(ctx, t) {
			return nil
		}
		var killed []lab.Process
		for _, i := range victims {
			m := t.c.Members[i]
			t.journal.markDown(m, "killed")
			if p, runs := m.Daemon(); runs && !watchers {
				syscall.Kill(p.PID, syscall.SIGKILL)
				killed = append(killed, p)
			}
			if watchers {
				err = errors.Join(err, m.Kill(context.WithoutCancel(ctx)))
			}
		}
		err = errors.Join(err, t.outage(ctx, downtime, victims...))
		for slices.ContainsFunc(killed, lab.Process.Runs) { // a live process would prevent the restart
			sleep(context.WithoutCancel(ctx), time.Millisecond)
		}
		for _, i := range victims {
			err = errors.Join(err, t.revive(t.c.Members[i]))
		}
		return err
	}
}

// inOrder returns an injector that runs the given injectors in sequence.
func inOrder(all []injector) injector {
	return func(ctx context.Context, t *clusterRun) error {
		for _, s := range all {
			if err := s(ctx, t); err != nil {
				return err
			}
		}
		return ctx.Err()
	}
}

// sendRequest sends one request through a member and accepts any valid response. Its effect is checked at the end.
func sendRequest(at moment, through int, method, path string) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		ask, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		a, err := t.c.Do(ask, t.c.Members[through], lab.Request{Method: method, Path: path})
		t.journal.note("%s %s: %d %.200s %v", method, path, a.Status, a.Body, err)
		if err == nil && a.Status >= http.StatusInternalServerError && a.Status != http.StatusServiceUnavailable {
			return fmt.Errorf("%s %s: %d %.300s", method, path, a.Status, a.Body)
		}
		return nil
	}
}

// flip changes a byte of a file of a member.
func flip(nth int, where float64, of func(*lab.Member) []string) injector {
	return func(ctx context.Context, t *clusterRun) error {
		m := t.c.Members[nth]
		file := awaitLargeFile(ctx, m, of)
		if file == "" {
			return nil // staging is over and left no file here
		}
		f, err := os.OpenFile(file, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		at := int64(float64(info.Size()) * where)
		var b [1]byte
		if _, err := f.ReadAt(b[:], at); err != nil {
			return err
		}
		b[0] ^= 0x10
		_, err = f.WriteAt(b[:], at)
		t.journal.note("%s: byte %d of %s flipped", m.Name, at, filepath.Base(file))
		return err
	}
}

// awaitLargeFile waits for a large file of a member, which may be partly written.
func awaitLargeFile(ctx context.Context, m *lab.Member, of func(*lab.Member) []string) string {
	for {
		for _, file := range of(m) {
			if info, err := os.Stat(file); err == nil && info.Size() > 1<<20 {
				return file
			}
		}
		if !sleep(ctx, 2*time.Millisecond) {
			return ""
		}
	}
}

// archives returns the paths of m's stored packages.
func archives(m *lab.Member) []string {
	files, _ := filepath.Glob(filepath.Join(m.Data(), "state", "*", "archives", "*"))
	return files
}

// unpacked returns the staged binaries beside a member's own.
func unpacked(m *lab.Member) []string {
	files, _ := filepath.Glob(filepath.Join(m.Bin(), ".*"))
	return slices.DeleteFunc(files, func(f string) bool { return strings.Contains(f, "previous") })
}

// later returns the moment for the next action of a sequence.
func later(r *rand.Rand, at moment) moment {
	at.after += time.Duration(r.IntN(1500)) * time.Millisecond
	return at
}
