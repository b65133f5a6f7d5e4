package patch

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
)

// A restarted Prometheus takes an alert that was firing for pending again, for the length of its `for`, but at most
// for its grace period of 10 minutes. Meanwhile its answers lack that alert.

// restartGrace is that period, and one evaluation.
const restartGrace = 11 * time.Minute

// silences remembers when each source last gave no answer. It stands in for the uptime of a server that does not tell that.
type silences struct {
	mu   sync.Mutex
	last map[string]time.Time // by source
}

func (s *silences) note(source string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		s.last = map[string]time.Time{}
	}
	s.last[source] = time.Now()
}

// since returns the time since a source's last silence. A new leader counts a recorded one as just ended.
func (s *silences) since(source lease.AlertSource) (_ time.Duration, known bool) {
	s.mu.Lock()
	last, known := s.last[source.Name]
	s.mu.Unlock()
	if !known && source.Seen.Error != "" {
		s.note(source.Name)
		return 0, true
	}
	return time.Since(last), known
}

// doubtEnd returns an error if an answer lacks a series that fired before a recent restart of its server.
func (s *Service) doubtEnd(ctx context.Context, server model.AlertServer, source lease.AlertSource, series []string) error {
	missing := source.Seen.Missing(series)
	if len(missing) == 0 {
		return nil
	}
	uptime, known := s.PrometheusUptime(ctx, server)
	if !known {
		uptime, known = s.silences.since(source)
	}
	if !known || uptime >= restartGrace {
		return nil
	}
	for _, alert := range missing {
		if time.Since(timetext.Stored(alert.Since)) > uptime+time.Second { // the server's clock has whole seconds
			return fmt.Errorf("it was restarted or unreachable, and may need up to %s to fire %s again",
				timetext.Span(restartGrace), alert.Series)
		}
	}
	return nil
}
