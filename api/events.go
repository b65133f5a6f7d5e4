package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// This file streams changes to the objects that a client may read, as server-sent events or
// over Digital Rebar's websocket protocol.
//
// Each client has a follower that reads the change feed in the records at the client's pace, so
// writers never wait for readers. A client's position is just its place in the log, so it can
// resume on any member.

// eventKind is a type of object that has events.
type eventKind struct {
	List  rest.ListKind // its name is the event type
	Path  string        // the route that lists the objects
	Needs access.Role   // the role needed to read them
	// Object returns an object as the API shows it, or model.NotFound if it was deleted. If Object is nil,
	// the event carries the object.
	Object func(key string) (any, error)
}

const (
	eventHeartbeat  = 15 * time.Second // longest time that a follower blocks
	eventBatch      = 256              // changes that are read at once
	eventIndexLimit = 10 * time.Second // timeout for learning the cluster's commit index
)

// follower reads the changes for one client. It belongs to one goroutine.
type follower struct {
	api   *API
	role  access.Role
	wants func() []eventFilter // at least one must match
	once  bool                 // do not wait for future events
	over  bool                 // set if once is true and all events have been read
	at    eventPosition
	queue []pendingChange
	lost  string // why events that follow position f.at are missing; "" if none are
}

// pendingChange is a change that was read but not filtered yet.
type pendingChange struct {
	fsm.Change
	entry fsm.FeedEntry
	at    eventPosition // the position after this change
}

// follow returns a follower that resumes after a position, or starts now if after is nil.
func (a *API) follow(ctx context.Context, role access.Role, after *eventPosition, wants func() []eventFilter) (*follower, error) {
	f := &follower{api: a, role: role, wants: wants, at: eventPosition{index: a.Store.Applied()}}
	if after == nil {
		return f, nil
	}
	f.at = *after
	if f.at.index <= a.Cluster.State().Committed {
		return f, nil
	}
	ctx, cancel := context.WithTimeout(ctx, eventIndexLimit)
	defer cancel()
	if err := a.Cluster.ReadIndex(ctx); err != nil {
		return nil, err
	}
	if f.at.index > a.Cluster.State().Committed {
		f.lost = fmt.Sprintf("this cluster has not reached event ID %s yet: the ID is from another cluster, or the log was recovered from an older copy", f.at)
	}
	return f, nil
}

// next waits for a matching event that the client may see. It returns a heartbeat, an event without a type, if
// the wait times out or f has no more to read. f.at may have advanced even then.
func (f *follower) next(ctx context.Context) (model.Event, error) {
	for began := time.Now(); ; {
		changed := f.api.Store.Changed()
		if e, some, err := f.take(ctx); some || err != nil {
			return e, err
		}
		more, err := f.read()
		if err != nil {
			return model.Event{}, err
		}
		if f.over = f.once && !more; f.over {
			return model.Event{}, nil
		}
		if more && time.Since(began) < eventHeartbeat {
			continue
		}
		left := time.NewTimer(eventHeartbeat - time.Since(began))
		select {
		case <-changed:
		case <-left.C:
			return model.Event{}, nil
		case <-ctx.Done():
			return model.Event{}, ctx.Err()
		}
		left.Stop()
	}
}

// take returns the next matching event among the changes already read. It may be slow, because it loads each
// change's object.
func (f *follower) take(ctx context.Context) (e model.Event, some bool, err error) {
	if f.lost != "" {
		return f.reset(), true, nil
	}
	for len(f.queue) > 0 && ctx.Err() == nil {
		one := f.queue[0]
		f.queue, f.at = f.queue[1:], one.at
		e := model.Event{ID: one.at.String(), Time: one.entry.At, Type: one.Kind, Action: string(one.Action), Key: one.Key, Principal: one.entry.By}
		kind, known := f.kind(one.Kind)
		if one.Kind == fsm.KindPosted {
			known, one.Detail = f.role.Covers(access.Viewer), fillPosted(&e, one.Detail)
		}
		if !known {
			continue
		}
		near := slices.DeleteFunc(f.wants(), func(w eventFilter) bool { return one.at.index <= w.since || !w.names(e) })
		if len(near) == 0 {
			continue
		}
		e.Object, err = kind.object(one.Change)
		if err != nil || slices.ContainsFunc(near, func(w eventFilter) bool { return w.fits(e) }) {
			return e, true, err
		}
	}
	return e, false, ctx.Err()
}

// kind returns the named kind, if the client may see it.
func (f *follower) kind(name string) (eventKind, bool) {
	i := slices.IndexFunc(f.api.eventKinds, func(k eventKind) bool { return k.List.Name == name && f.role.Covers(k.Needs) })
	if i < 0 {
		return eventKind{}, false
	}
	return f.api.eventKinds[i], true
}

func (k eventKind) object(c fsm.Change) (any, error) {
	if k.Object == nil {
		return c.Detail, nil
	}
	o, err := k.Object(c.Key)
	if errors.Is(err, fsm.ErrNotFound) || model.KindOf(err) == model.NotFound {
		return nil, nil
	}
	return o, err
}

// reset returns the event that reports a gap. The client must then reload its objects, and receives every
// later event.
func (f *follower) reset() model.Event {
	f.at = eventPosition{index: f.api.Store.Applied()}
	what := model.Reset{Reason: f.lost, Read: []string{}}
	f.queue, f.lost = nil, ""
	for _, k := range f.api.eventKinds {
		if f.role.Covers(k.Needs) && !slices.Contains(what.Read, k.Path) {
			what.Read = append(what.Read, k.Path)
		}
	}
	return model.Event{ID: f.at.String(), Time: model.Stamp(time.Now()), Type: model.EventReset, Object: what}
}

// read loads new changes, and reports whether there are any to process.
func (f *follower) read() (more bool, err error) {
	if err := f.api.Store.Fault(); err != nil {
		return false, err
	}
	var entries []fsm.FeedEntry
	var index uint64
	err = f.api.Store.View(func(v *fsm.View) (err error) {
		index = v.Index()
		entries, err = v.Changes(f.at.after(), eventBatch)
		return err
	})
	if errors.Is(err, fsm.ErrForgotten) {
		f.lost = fmt.Sprintf("the events after %s are no longer stored", f.at)
		return true, nil
	}
	for _, e := range entries {
		f.add(e)
	}
	if len(entries) == 0 && f.at.part == 0 {
		f.at.index = max(f.at.index, index)
	}
	return len(f.queue) > 0, err
}

func (f *follower) add(e fsm.FeedEntry) {
	for i, one := range e.Changes {
		at := eventPosition{index: e.Index, part: i + 1}
		if e.Index == f.at.index && at.part <= f.at.part {
			continue
		}
		if at.part == len(e.Changes) {
			at.part = 0
		}
		f.queue = append(f.queue, pendingChange{Change: one, entry: e, at: at})
	}
}
