package service

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// pathAttempt asks a member why it cannot tell the state of an attempt. The answer is "" if it can.
const pathAttempt = "/service/attempt"

// Migrator runs the migrations of services. The leader's job records which host makes an attempt, and that host
// starts it and reports on it. So neither needs the other to stay up.
type Migrator struct {
	*local.Config
	monitor  *agent.Monitor
	attempts host.Attempts
	nudged   chan struct{}

	mu       sync.Mutex
	troubles map[string]string // by attempt, the last error from the host
}

// NewMigrator returns a Migrator that answers other members. Call Run too.
func NewMigrator(a *Agent, attempts host.Attempts) *Migrator {
	m := &Migrator{Config: a.Config, monitor: a.monitor, attempts: attempts, nudged: make(chan struct{}, 1), troubles: map[string]string{}}
	node.Handle(a.Cluster, pathAttempt, m.answerAttempt)
	return m
}

func (m *Migrator) answerAttempt(_ context.Context, id string) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.troubles[id], nil
}

func (m *Migrator) noteTrouble(id string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.troubles, id)
	if err != nil {
		m.troubles[id] = ledger.Brief(err)
	}
}

// Run carries out the attempts that the records give to this host, until ctx ends. They go on after that.
func (m *Migrator) Run(ctx context.Context) error {
	var busySince time.Time
	return jobs.Poll(ctx, m.Poll/25, m.Log, "follow the migration of a service", func(ctx context.Context) error {
		busy, err := m.tend(ctx)
		pause := m.Poll
		if !busy {
			busySince = time.Time{}
		} else if busySince.IsZero() {
			busySince = time.Now()
		}
		if busy { // a service may be down until the end is seen, so a short attempt is watched closely
			pause = min(time.Since(busySince)/20, m.Poll)
		}
		select {
		case <-ctx.Done():
		case <-m.nudged:
		case <-time.After(pause):
		}
		return err
	})
}

// Heed has Run start an attempt of this host at once. The main loop calls it after each change of the records.
func (m *Migrator) Heed(p ledger.Picture) {
	due := func(a model.Attempt) bool { return a.Member == m.Self.ID && !a.Started }
	if slices.ContainsFunc(p.ServiceData.Attempts, due) {
		select {
		case m.nudged <- struct{}{}:
		default:
		}
	}
}

// tend advances this host's attempts, and reports whether it has any.
func (m *Migrator) tend(ctx context.Context) (busy bool, err error) {
	d, err := fsm.Read(m.Records, (*fsm.View).ServiceData)
	for _, a := range d.Attempts {
		if a.Member == m.Self.ID {
			busy = true
			failure := m.advance(ctx, a)
			m.noteTrouble(a.ID, failure)
			err = errors.Join(err, failure)
		}
	}
	return busy, err
}

// advance starts or observes an attempt, and reports any news.
func (m *Migrator) advance(ctx context.Context, a model.Attempt) error {
	order := host.AttemptOrder{ID: a.ID, Migration: a.Name, Start: !a.Started, Stop: a.Stop != "", After: a.Lines}
	if !a.Started { // old records may show an attempt that was given up
		current, err := m.Confirm(ctx, func(p ledger.Picture) bool { return slices.Contains(p.ServiceData.Attempts, a) })
		if err != nil || !current {
			return err
		}
		if order.BackUp, err = m.needsBackup(a); err != nil {
			return err
		}
	}
	order.Undo, order.Checked = a.Undo, a.Checked
	if a.Backup != "" {
		order.Backup = path.Base(a.Backup)
	}
	s, err := m.attempts.Advance(ctx, a.Service, a.Image, order)
	if err != nil {
		return fmt.Errorf("ask for the attempt at %s: %w", a.Name, err)
	}
	if a.Started && !s.Gone && s.Count <= a.Lines {
		return nil
	}
	report := fsm.AttemptReport{ID: a.ID, Member: m.Self.ID, After: a.Lines, Count: max(s.Count, a.Lines),
		Lines: s.Lines, Done: s.Done, Total: s.Total, Gone: s.Gone}
	if s.Gone {
		report.Note = m.endText(a, s)
		report.Unchanged = s.Skipped || s.NotRun
	}
	if s.Gone && s.Failure != nil {
		reason := "on " + m.Self.Name + ", " + s.Failure.Reason
		report.Failure = &model.AttemptFailure{Reason: reason, Retry: s.Failure.Retry}
	}
	return ledger.IgnoreConflict(m.Propose(ctx, fsm.OpAttemptReport, report))
}

// needsBackup reports whether an attempt is preceded by a backup. A contract migration is, since it removes data.
func (m *Migrator) needsBackup(a model.Attempt) (bool, error) {
	j, err := fsm.Find(m.Records, (*fsm.View).Job, a.Job)
	if errors.Is(err, fsm.ErrNotFound) { // a restore has deleted it
		return true, nil
	}
	if err != nil || j.Migration.Phase != model.Contract {
		return false, err
	}
	p, err := m.Look()
	up := p.ByID(j.Migration.Upgrade)
	return up == nil || up.Options.Backup != model.BackupNone, err
}

func (m *Migrator) endText(a model.Attempt, s host.AttemptState) string {
	data := service.DataPlace(a.Service, a.Cluster)
	switch {
	case s.Failure != nil:
		return fmt.Sprintf("failed on %s: %s", m.Self.Name, s.Failure.Reason)
	case a.Undo:
		return fmt.Sprintf("the undo has succeeded on %s, for %s", m.Self.Name, data)
	case s.Skipped:
		return fmt.Sprintf("skipped on %s: its check found nothing to do for %s", m.Self.Name, data)
	}
	return fmt.Sprintf("%s has migrated %s", m.Self.Name, data)
}
