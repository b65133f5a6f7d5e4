package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// application is a request to be added. If MaxVoters is not 0, the leader chooses the member's role. Only the leader
// can count the voters while several hosts join at once.
type application struct {
	Member    model.Member `json:"member"`
	MaxVoters int          `json:"maxVoters"`
}

// withMaxVoters is the suffix of pathJoin and pathAdd for an application with MaxVoters. The plain paths take only the member.
const withMaxVoters = "-max-voters"

// send makes the call path.
func (a application) send(ctx context.Context, calls *port.Calls, to, path string) error {
	if a.MaxVoters > 0 {
		return calls.Call(ctx, to, path+withMaxVoters, a, nil)
	}
	return calls.Call(ctx, to, path, a.Member, nil)
}

// applicationHandlers returns the handlers of a plain path and of the path with withMaxVoters.
func applicationHandlers(answer func(ctx context.Context, peer string, a application) error) (plain, limited port.Answer) {
	handler := func(decode func([]byte, *application) error) port.Answer {
		return func(ctx context.Context, peer string, body []byte) (any, error) {
			var a application
			if err := decode(body, &a); err != nil {
				return nil, model.Problemf(model.Malformed, "join: decode the joining member: %w", err)
			}
			return struct{}{}, answer(ctx, peer, a)
		}
	}
	return handler(func(body []byte, a *application) error { return strictjson.Decode(body, &a.Member) }),
		handler(func(body []byte, a *application) error { return strictjson.Decode(body, a) })
}

// withRole returns the applicant in the role that it gets. A recorded member keeps its role, so a repeated request
// has the same result, and an observer that has lost its log gets no vote. The caller holds lockChanges.
func (n *Node) withRole(a application) (model.Member, error) {
	m := a.Member
	record, err := n.recordOf(m.ID)
	if errors.Is(err, fsm.ErrNotFound) {
		m.Observer = m.Observer || a.MaxVoters > 0 && len(n.raft.Voters()) >= a.MaxVoters
		return m, nil
	}
	m.Observer = record.Observer
	return m, err
}

func (n *Node) recordOf(id string) (m model.Member, err error) {
	return fsm.Find(n.Store, (*fsm.View).Member, id)
}

// awaitRole waits until this member's own record has arrived, and reports whether it is an observer. The member
// must not report itself earlier, or it would overwrite the role that the leader chose. A voter also waits for its
// vote, which the others can commit before it arrives here.
func (n *Node) awaitRole(ctx context.Context) (observer bool, err error) {
	for {
		switch record, err := n.recordOf(n.Self.ID); {
		case errors.Is(err, fsm.ErrNotFound):
		case err != nil, record.Observer, slices.Contains(n.raft.Voters(), n.Self.ID):
			return record.Observer, err
		}
		if !sleep.For(ctx, 5*time.Millisecond) {
			return false, model.Problemf(model.Unavailable, "join: this member's role did not reach it: %w", ctx.Err())
		}
	}
}
