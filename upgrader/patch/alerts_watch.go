package patch

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// alertPause is the time between two queries of a source.
const alertPause = 5 * time.Second

// WatchAlerts records the answers of the sources while this member leads, until ctx is done. boot identifies this process.
func (s *Service) WatchAlerts(ctx context.Context, boot string) error {
	var asked time.Time
	return jobs.Poll(ctx, schedulePoll/2, s.Log, "could not record the alerts", func(ctx context.Context) error {
		if !s.Cluster.Leading() {
			return nil
		}
		r, err := fsm.Read(s.Records, (*fsm.View).Holds)
		if slices.ContainsFunc(r.Sources, func(one lease.AlertSource) bool { return one.Seen.Boot != boot }) {
			asked = time.Time{}
		}
		if err != nil || len(r.Sources) == 0 || time.Since(asked) < alertPause {
			return err
		}
		p, err := s.Look()
		if err != nil {
			return err
		}
		asked = time.Now()
		return s.recordAlerts(ctx, p, boot)
	})
}

func (s *Service) recordAlerts(ctx context.Context, p ledger.Picture, boot string) error {
	var g errgroup.Group
	for _, source := range p.Holds.Sources {
		g.Go(func() error {
			c := fsm.AlertsSeen{Name: source.Name, SetAt: source.SetAt, Seen: source.Seen.After(s.askSource(ctx, p, source, reachPause))}
			c.Seen.Boot = boot
			if reflect.DeepEqual(c.Seen, source.Seen) {
				return nil
			}
			return ledger.IgnoreConflict(s.Propose(ctx, fsm.OpAlertsSeen, c))
		})
	}
	return g.Wait()
}

// askSource returns a source's answer. A look at its rules that is younger than maxAge is not repeated.
func (s *Service) askSource(ctx context.Context, p ledger.Picture, source lease.AlertSource, maxAge time.Duration) lease.AlertAnswer {
	server, err := s.alertServer(source.Name)
	if err == nil && server.URL == "" {
		err = errors.New("its URL is missing since a restore: an admin must set it again")
	}
	if err != nil {
		return answerOf(p, source, nil, err)
	}
	series, err := s.Prometheus(ctx, server, source.Query)
	if err != nil {
		s.silences.note(source.Name)
	} else {
		err = s.doubtEnd(ctx, server, source, series)
	}
	var backing lease.Backing
	if err == nil {
		backing, err = s.checkBacking(ctx, p, server, source, series, maxAge)
	}
	if err == nil {
		err = s.doubtQuiet(ctx, server, source.Query, series, maxAge)
	}
	a := answerOf(p, source, series, err)
	a.Backing = backing
	return a
}

func answerOf(p ledger.Picture, source lease.AlertSource, series []string, err error) lease.AlertAnswer {
	a := lease.AlertAnswer{Series: series, At: ledger.Stamp(), Baking: slices.ContainsFunc(p.Runs, spec.Baking)}
	if err != nil {
		a.Error = ledger.Brief(err)
	}
	on := hostsOn(p, source.On)
	a.Disturbed = slices.ContainsFunc(p.Estate().Leases(), func(l lease.Lease) bool { return slices.Contains(on, l.Host) })
	return a
}
