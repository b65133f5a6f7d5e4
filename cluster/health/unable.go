package health

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/model"
)

// A member that cannot do its part in the cluster says so to the others, at once
// and again as long as it lasts. Members that are well say nothing.
const (
	pathUnable    = "/unable"
	unableEvery   = 5 * time.Second
	unableExpires = 3 * unableEvery
)

// unableNotice is what a member says of itself; no reason: it is able again.
type unableNotice struct {
	Reason string `json:"reason"`
}

// notices are what others have said lately, by id.
type notices struct {
	mu  sync.Mutex // held for said
	all map[string]notice
}

type notice struct {
	reason  string
	expires time.Time
}

func (s *notices) note(member, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[string]notice{}
	}
	if reason == "" {
		delete(s.all, member)
		return
	}
	s.all[member] = notice{reason: reason, expires: time.Now().Add(unableExpires)}
}

func (s *notices) current() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(_ string, n notice) bool { return time.Now().After(n.expires) })
	reasons := map[string]string{}
	for id, n := range s.all {
		reasons[id] = n.reason
	}
	return reasons
}

// Unable are the members that cannot do their part in the cluster, this one
// included, by id, each with the reason and what to do.
func (h *Health) Unable() map[string]string {
	reasons := h.notices.current()
	if why := h.Raft.NotAppending(); why != nil {
		reasons[h.Self.ID] = why.Error()
	}
	return reasons
}

// watchSelf tells the others when this member cannot do its part any more, and has another one
// lead when it cannot write. When its store has stopped, it has left Raft already.
func (h *Health) watchSelf(ctx context.Context) {
	var electing sync.WaitGroup
	defer electing.Wait()
	told, stopped := "", h.Store.Stopped()
	for {
		var again <-chan time.Time // never, while this member is able
		if told != "" {
			again = time.After(unableEvery)
		}
		select {
		case <-h.Raft.Disk.Woken():
		case <-stopped:
			stopped = nil
		case <-again:
		case <-ctx.Done():
			return
		}
		reason := h.outOfService()
		switch {
		case reason == "" && told == "":
			continue
		case reason == "":
			h.Log.Info("this member can write to its log again")
		case told == "" && stopped != nil:
			h.Log.Error("this member is not ready", "reason", reason)
			electing.Go(func() { h.electAnother(ctx) })
		}
		told = reason
		h.tellUnable(ctx, reason)
	}
}

func (h *Health) tellUnable(ctx context.Context, reason string) {
	ctx, cancel := context.WithTimeout(ctx, PingLimit)
	defer cancel()
	var wg sync.WaitGroup
	for _, s := range h.Raft.Servers() {
		if s.ID != h.Self.ID {
			wg.Go(func() {
				// One that does not answer is told again, one of an earlier build has no use for it.
				_ = h.Calls.Call(ctx, s.ID, pathUnable, unableNotice{Reason: reason}, nil)
			})
		}
	}
	wg.Wait()
}

func (h *Health) answerUnable(_ context.Context, peer string, body []byte) (any, error) {
	var said unableNotice
	if err := strictjson.Decode(body, &said); err != nil {
		return nil, model.Problemf(model.Malformed, "read why %s is unable: %w", peer, err)
	}
	h.notices.note(peer, said.Reason)
	return struct{}{}, nil
}
