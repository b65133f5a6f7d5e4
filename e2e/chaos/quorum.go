package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
)

// checkEachCanStop stops each member in turn, once the cluster reports it safe to stop, and writes through
// the others. The most recently started member is stopped last, because a restart would hide that it no
// longer appends to its log.
func (t *clusterRun) checkEachCanStop(ctx context.Context) error {
	if err := t.ready(ctx); err != nil {
		return err
	}
	pids := map[*lab.Member]int{}
	for _, m := range t.c.Members {
		p, _ := m.Daemon()
		pids[m] = p.PID
	}
	for _, m := range slices.SortedFunc(slices.Values(t.c.Members), func(a, b *lab.Member) int { return pids[a] - pids[b] }) {
		if err := t.checkCanStop(ctx, m); err != nil {
			return fmt.Errorf("check that the cluster works without %s: %w", m.Name, err)
		}
	}
	return nil
}

func (t *clusterRun) checkCanStop(ctx context.Context, m *lab.Member) error {
	other := t.others(m)[0]
	err := withinMinute(ctx, "the member to be safe to stop", func(ctx context.Context) (bool, error) {
		a, err := t.c.Do(ctx, other, lab.Request{Method: "GET", Path: "/api/v3/system/consensus/safe-to-stop/" + m.Name})
		if err == nil && a.Status != http.StatusOK {
			err = a.Problem()
		}
		return err == nil, err
	})
	if err != nil {
		return err
	}
	t.journal.markDown(m, "stopped for the quorum check")
	if err := m.Stop(ctx); err != nil {
		return err
	}
	if err := errors.Join(t.writes(ctx, other), t.restart(ctx, m)); err != nil {
		return err
	}
	return t.ready(ctx)
}

// restart starts m and waits for its process, so that ready does not start a second one.
func (t *clusterRun) restart(ctx context.Context, m *lab.Member) error {
	if err := t.revive(m); err != nil {
		return err
	}
	return withinMinute(ctx, m.Name+" to run", func(context.Context) (bool, error) {
		_, runs := m.Daemon()
		return runs, nil
	})
}

// writes waits until a write through m is acknowledged.
func (t *clusterRun) writes(ctx context.Context, m *lab.Member) error {
	return withinMinute(ctx, "a write through "+m.Name, func(ctx context.Context) (bool, error) {
		err := t.c.CreateProfile(ctx, m, fmt.Sprint("written-", time.Now().UnixNano()))
		return err == nil, err
	})
}

func withinMinute(ctx context.Context, what string, cond func(context.Context) (bool, error)) error {
	minute, cancel := context.WithTimeoutCause(ctx, time.Minute, errors.New("timed out after a minute"))
	defer cancel()
	return lab.Until(minute, what, func() (bool, error) {
		ask, cancel := context.WithTimeout(ctx, 20*time.Second) // may outlast the minute, so that the last response explains the failure
		defer cancel()
		return cond(ask)
	})
}

func (t *clusterRun) others(m *lab.Member) []*lab.Member {
	return lists.Without(t.c.Members, func(o *lab.Member) bool { return o == m })
}
