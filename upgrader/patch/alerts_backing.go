package patch

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file keeps a server such as Thanos from counting as quiet when it has lost the Prometheus behind it.

// surveys remembers when the backing of each source was last found whole.
type surveys struct {
	mu   sync.Mutex
	last map[string]time.Time // by source
}

func (s *surveys) age(source string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.last[source])
}

func (s *surveys) note(source string, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]time.Time{}
	}
	s.last[source] = at
}

// checkBacking returns the backing to remember with an answer, or an error if the answer may lack a lost server's
// series. A survey that is younger than maxAge is repeated only before a hold ends.
func (s *Service) checkBacking(ctx context.Context, p ledger.Picture, server model.AlertServer, source lease.AlertSource,
	series []string, maxAge time.Duration) (lease.Backing, error) {
	known := source.Seen.Backing
	missing := source.Seen.Missing(series)
	endsHold := source.Seen.Error != "" || len(missing) > 0
	recent := !endsHold && s.surveys.age(source.Name) < maxAge
	if recent {
		return known, nil
	}
	s.surveys.note(source.Name, time.Time{})
	now, err := s.PrometheusBacking(ctx, server, source.Query)
	switch {
	case err != nil && endsHold && known != lease.Backing{}:
		return known, err
	case err != nil: // the answer itself was whole, and changes nothing
		now.Backing = known
	case !now.Alone:
		if loss := known.Loss(now.Backing, endsHold); loss != "" {
			s.silences.note(source.Name)
			return known, fmt.Errorf("%s %s, so it may have lost a Prometheus: repair that, "+
				"or if the change is intended, remove the source and set it again", AlertSourcePlace(server), loss)
		}
	}
	if err := s.doubtUnsettled(source, missing, now.Unsettled); err != nil {
		return known, err
	}
	s.surveys.note(source.Name, time.Now())
	return now.Backing, nil
}

// doubtUnsettled is doubtEnd for a restart behind the server, which the server's own uptime does not show.
func (s *Service) doubtUnsettled(source lease.AlertSource, missing []model.Alert, rules []string) error {
	if since, known := s.silences.since(source); !known || since >= restartGrace {
		return nil
	}
	for _, alert := range missing {
		name, _, _ := strings.Cut(alert.Series, "{")
		if slices.Contains(rules, name) {
			return fmt.Errorf("a Prometheus behind it was unreachable, and may be about to fire %s again", alert.Series)
		}
	}
	return nil
}
