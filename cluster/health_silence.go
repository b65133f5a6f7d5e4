package cluster

import (
	"sync"
	"time"
)

// silence tracks the time spent waiting for each member since its last answer. Once that reaches busyLimit,
// the member's timeout drops to pingLimit until it answers again. This keeps one unresponsive member from
// slowing every pingAll.
type silence struct {
	mu     sync.Mutex // guards waited
	waited map[string]time.Duration
}

func (s *silence) limit(member string, within time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waited[member] >= busyLimit {
		return min(within, pingLimit)
	}
	return within
}

func (s *silence) note(member string, answered bool, waited time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waited == nil {
		s.waited = map[string]time.Duration{}
	}
	if answered {
		delete(s.waited, member)
		return
	}
	s.waited[member] += waited
}
