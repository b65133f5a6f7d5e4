package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// jump is a temporary offset of one member's clock.
type jump struct {
	ahead, length time.Duration
}

func drawClock(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, w := drawMoment(r, s), memberRole{leads: r.IntN(4) > 0, nth: r.IntN(size - 1)}
	s.what = w.String()
	var all []jump
	for range 1 + r.IntN(3) {
		j := jump{ahead: (between(r, time.Hour, 48*time.Hour) * time.Duration(1-2*r.IntN(2))).Round(time.Minute), length: between(r, 500*time.Millisecond, 5*time.Second)}
		s.what += fmt.Sprintf(", %s for %s", j.ahead, j.length)
		all = append(all, j)
	}
	s.what += ", " + at.String()
	s.injectors, s.verdict = []injector{jumps(at, w, all)}, finishes
	s.options = strings.Replace(s.options, `"20s"`, `"1m"`, 1) // long enough for a slow machine, and shorter than any clock jump
}

// jumps applies each clock offset to a member in turn, and then resets the clock.
func jumps(at moment, w memberRole, all []jump) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		m := w.find(ctx, t)
		for _, j := range all {
			t.journal.note("%s: its clock is set ahead by %s", m.Name, j.ahead)
			if err := j.hold(ctx, m); err != nil {
				return err
			}
		}
		t.journal.note("%s: its clock is corrected", m.Name)
		return setClock(m, 0)
	}
}

// hold keeps the offset applied, also across an exec.
func (j jump) hold(ctx context.Context, m *lab.Member) error {
	for end := time.Now().Add(j.length); time.Now().Before(end); {
		if err := setClock(m, j.ahead); err != nil {
			return err
		}
		if !sleep(ctx, 5*pollInterval) {
			return nil
		}
	}
	return nil
}

// setClock offsets the clock of all processes of m. It retries, because a process has no vDSO during its exec.
func setClock(m *lab.Member, ahead time.Duration) error {
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(pollInterval) {
		if err := setClockOnce(m, ahead); err == nil || time.Now().After(end) {
			return err
		}
	}
}

// setClockOnce ignores the processes that exit meanwhile.
func setClockOnce(m *lab.Member, ahead time.Duration) error {
	all, err := m.Processes()
	for _, p := range all {
		failed := p.SetClock(ahead)
		if _, gone := p.Image(); gone == nil && !errors.Is(failed, syscall.ESRCH) {
			err = errors.Join(err, failed)
		}
	}
	return err
}
