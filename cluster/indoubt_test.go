package cluster

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Members remember request IDs only for a limited number of entries, so a late retry could overwrite newer
// writes. The test fakes the leader's "expired" response, because that many real writes could outlast the
// request's timeout on a busy machine.
func TestPropose_LostResponseExpires(t *testing.T) {
	t.Parallel()
	for name, lose := range losses() {
		t.Run(name, func(t *testing.T) {
			h := newCluster(t, 3)
			proposer, lost := h.observe("o"), createProfile("once") // an observer is never the leader
			proposer.write("for a connection to be kept")
			var first atomic.Pointer[attempt]
			var expired atomic.Bool
			h.intercept(lost, func(a attempt) (any, error) {
				if first.CompareAndSwap(nil, &a) {
					if _, err := a.deliver(); err != nil {
						t.Error(err)
					}
					return nil, lose(a)
				}
				if now, was := port.Tag(a.call), port.Tag(first.Load().call); now != was {
					t.Errorf("the retry has index %s, want the first attempt's %s", now, was)
				}
				if expired.Swap(true) {
					return a.deliver()
				}
				return map[string]int{"expiredAt": 2 * fsm.AnswersKept}, nil
			})
			a, err := proposer.node.Propose(h.ctx(), lost)
			h.members[0].kill() // its listener may be closed
			if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), "may have been carried out") {
				t.Errorf("answered %+v, %v", a, err)
			}
		})
	}
}

// losses returns the ways in which an attempt's response can be lost.
func losses() map[string]func(attempt) error {
	return map[string]func(attempt) error{
		"reused connection breaks": func(attempt) error { panic(http.ErrAbortHandler) },
		"leadership lost": func(attempt) error {
			return &port.NotLeaderError{Cause: errors.New("leadership lost"), InDoubt: true}
		},
		"leader changes": func(a attempt) error {
			if err := a.to.node.HandOver(a.call, "n2"); a.call.Err() == nil && err != nil {
				return err
			}
			return a.abandoned()
		},
		"leader stops responding": func(a attempt) error {
			a.holdPings(func() { <-a.call.Done() })
			return a.abandoned()
		},
		"leader refuses connections": func(a attempt) error {
			a.to.listener.Close()
			a.holdPings(func() { panic(http.ErrAbortHandler) })
			return a.abandoned()
		},
	}
}

func TestApply_OutcomeUnknownOnlyIfAppended(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	stopped, follower := h.members[1].node, h.members[2].node
	h.members[1].kill() // after a shutdown, Raft does not report whether an entry was appended
	for node, want := range map[*Node]bool{stopped: true, follower: false} {
		_, err := node.raft.Apply(h.ctx(), createProfile("p").Encode())
		var moved *port.NotLeaderError
		if !errors.As(err, &moved) || moved.InDoubt != want {
			t.Errorf("got %#v, want in doubt: %t", err, want)
		}
	}
}

// attempt is an intercepted proposal.
type attempt struct {
	call    context.Context
	to      *member
	deliver func() (any, error) // runs the real handler, even if the sender has given up
}

// abandoned waits until the sender has given up.
func (a attempt) abandoned() error {
	<-a.call.Done()
	return a.call.Err()
}

// holdPings calls hold before the member answers a ping, until the sender has given up.
func (a attempt) holdPings(hold func()) {
	node := a.to.node
	node.calls.Handle(pathPing, func(context.Context, string, []byte) (any, error) {
		if a.call.Err() == nil {
			hold()
		}
		return node.pong(), nil
	})
}

// intercept routes every proposal of c, on any member, to instead.
func (h *harness) intercept(c fsm.Command, instead func(attempt) (any, error)) {
	for _, m := range h.members {
		answer, err := m.node.calls.Answerer("/propose")
		must(h.t, err)
		m.node.calls.Handle("/propose", func(ctx context.Context, peer string, raw []byte) (any, error) {
			if !bytes.Contains(raw, []byte(c.ID)) {
				return answer(ctx, peer, raw)
			}
			return instead(attempt{ctx, m, func() (any, error) { return answer(context.WithoutCancel(ctx), peer, raw) }})
		})
	}
}
