package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// electLimit is the timeout for getting another member elected.
const electLimit = 10 * time.Second

// electAnother makes the most up-to-date voter start an election immediately. When the leader's log fails,
// Raft steps down before leadership can be transferred, and the other members would take a second or two to
// notice.
func (h *Health) electAnother(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, electLimit)
	defer cancel()
	if !h.awaitNoLeader(ctx) {
		return
	}
	pongs := h.search(ctx)
	able := slices.DeleteFunc(h.Raft.Servers(), func(s consensus.Server) bool {
		p, answered := pongs[s.ID]
		return s.ID == h.Self.ID || !s.Voter || !answered || p.Unable != ""
	})
	slices.SortStableFunc(able, func(a, b consensus.Server) int {
		return -compareApplied(pongs[a.ID], pongs[b.ID])
	})
	for _, s := range able {
		if err := h.haveElected(ctx, s); err == nil {
			return
		}
	}
}

func compareApplied(a, b Pong) int {
	switch {
	case a.Applied < b.Applied:
		return -1
	case a.Applied > b.Applied:
		return 1
	}
	return 0
}

// awaitNoLeader waits until this member is no longer the leader, and reports whether the cluster has none.
func (h *Health) awaitNoLeader(ctx context.Context) bool {
	for {
		changed := h.Raft.Leadership()
		if id, known := h.Raft.Leader(); !known || id != h.Self.ID {
			return !known
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

var errNotElected = errors.New("this member was not elected")

// haveElected makes s start an election, and waits until it is the leader.
func (h *Health) haveElected(ctx context.Context, s consensus.Server) error {
	ctx, cancel := context.WithTimeout(ctx, PingLimit)
	defer cancel()
	if err := h.Raft.HaveElected(s); err != nil {
		return err
	}
	for tick := time.Tick(10 * time.Millisecond); ; {
		if p, err := h.Ask(ctx, s.ID); err == nil && p.Leading {
			return nil
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return errNotElected
		}
	}
}
