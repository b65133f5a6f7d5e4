package patch

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
)

// This file keeps a query that can match no alert from counting as quiet.

// reachPause is the time between two looks at a server's rules, which can have megabytes.
const reachPause = time.Minute

// reaches remembers the last result of ExamineQuery for each query.
type reaches struct {
	mu   sync.Mutex
	last map[question]examined
}

type question struct {
	server model.AlertServer
	query  string
}

type examined struct {
	QueryReach
	at time.Time
}

func (r *reaches) get(q question) examined {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last[q]
}

func (r *reaches) put(q question, reach QueryReach) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.last == nil {
		r.last = map[question]examined{}
	}
	maps.DeleteFunc(r.last, func(_ question, old examined) bool { return time.Since(old.at) > time.Hour })
	r.last[q] = examined{reach, time.Now()}
}

// reachOf examines a query, unless the last result is younger than maxAge. A server's failure takes no objection back.
func (s *Service) reachOf(ctx context.Context, server model.AlertServer, query string, maxAge time.Duration) QueryReach {
	q := question{server, query}
	last := s.reaches.get(q)
	if time.Since(last.at) < maxAge {
		return last.QueryReach
	}
	reach := s.PrometheusReach(ctx, server, query)
	if reach.Failed && last.Never != "" {
		reach = last.QueryReach
	}
	s.reaches.put(q, reach)
	return reach
}

// doubtQuiet returns an error if an answer has no series because its query can match none.
func (s *Service) doubtQuiet(ctx context.Context, server model.AlertServer, query string, series []string, maxAge time.Duration) error {
	if len(series) > 0 {
		return nil
	}
	if why := s.reachOf(ctx, server, query, maxAge).Never; why != "" {
		return errors.New("its query can match no alert: " + why)
	}
	return nil
}

// queryWarning says why a query whose answer was quiet may be unable to match an alert, or returns "".
func (s *Service) queryWarning(ctx context.Context, server model.AlertServer, query string, seen lease.AlertsSeen) string {
	if seen.Error != "" || len(seen.Firing()) > 0 {
		return ""
	}
	return s.reachOf(ctx, server, query, reachPause).Doubt
}
