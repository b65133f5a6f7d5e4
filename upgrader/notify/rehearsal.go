package notify

import (
	"context"

	"github.com/theseusd/theseus/model"
)

// This file lets the simulator see the messages about runs. It records nothing, and lets no time pass.

// RehearseQueue returns the messages about runs that have become due since the last call, as they would be queued.
func (s *Sender) RehearseQueue() (queued []model.Notice, err error) {
	p, _, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	for _, n := range append(dueNotices(p, s.past...), heldUp(p)...) {
		if s.made[n.ID] {
			continue
		}
		s.made[n.ID] = true
		if n, err = s.withText(p, n); err != nil {
			return nil, err
		}
		queued = append(queued, n)
	}
	s.past = nil
	return queued, nil
}

// RehearseSend gives a queued message to the Poster, as an attempt at this moment would.
func (s *Sender) RehearseSend(ctx context.Context, n model.Notice) error {
	return s.send(ctx, model.Receiver{}, n)
}
