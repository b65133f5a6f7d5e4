package cluster

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// A member that is out of service notifies the others immediately, and repeats the notice until it recovers.
// Healthy members send nothing.
const (
	pathUnable    = "/unable"
	unableEvery   = 5 * time.Second
	unableExpires = 3 * unableEvery
)

// unableNotice reports a member's own failure. An empty reason means that it has recovered.
type unableNotice struct {
	Reason string `json:"reason"`
}

// notices holds the other members' recent notices, by ID.
type notices struct {
	mu  sync.Mutex // guards all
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

// Unable returns the members that are out of service, possibly including this one. It maps each ID to the
// reason and a remedy.
func (n *Node) Unable() map[string]string {
	reasons := n.notices.current()
	if why := n.raft.NotAppending(); why != nil {
		reasons[n.Self.ID] = why.Error()
	}
	return reasons
}

// watchSelf notifies the other members when this member goes out of service, and gets another leader elected
// if this member cannot write. A member whose store has stopped has already left Raft.
func (n *Node) watchSelf(ctx context.Context) {
	var electing sync.WaitGroup
	defer electing.Wait()
	reported, stopped := "", n.Store.Stopped()
	for {
		var again <-chan time.Time // nil while this member is healthy
		if reported != "" {
			again = time.After(unableEvery)
		}
		select {
		case <-n.raft.Disk.Woken():
		case <-stopped:
			stopped = nil
		case <-again:
		case <-ctx.Done():
			return
		}
		reason := n.outOfService()
		switch {
		case reason == "" && reported == "":
			continue
		case reason == "":
			n.Log.Info("this member can write to its log again")
		case reported == "" && stopped != nil:
			n.Log.Error("this member is not ready", "reason", reason)
			electing.Go(func() { n.electAnother(ctx) })
		}
		reported = reason
		n.notifyUnable(ctx, reason)
	}
}

func (n *Node) notifyUnable(ctx context.Context, reason string) {
	ctx, cancel := context.WithTimeout(ctx, pingLimit)
	defer cancel()
	var wg sync.WaitGroup
	for _, s := range panelOf(n.raft.Servers(), n.Self.ID) {
		wg.Go(func() {
			// Ignore errors: the notice is repeated.
			_ = n.calls.Call(ctx, s.ID, pathUnable, unableNotice{Reason: reason}, nil)
		})
	}
	wg.Wait()
}

func (n *Node) answerUnable(_ context.Context, peer string, body []byte) (any, error) {
	var msg unableNotice
	if err := strictjson.Decode(body, &msg); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the failure notice of %s: %w", peer, err)
	}
	n.notices.note(peer, msg.Reason)
	return struct{}{}, nil
}
