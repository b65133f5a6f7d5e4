//go:build !race || sweep

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/store/fsm"
)

// A request sent during a partition may arrive after the partition heals, long after its retry. It must not
// be applied again.
func TestPropose_LateDuplicate(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1) // a single voter, so no elections on a busy machine
	proposer, late := h.observe("o"), createProfile("once")
	var first atomic.Pointer[attempt]
	h.intercept(late, func(a attempt) (any, error) {
		if first.CompareAndSwap(nil, &a) {
			panic(http.ErrAbortHandler)
		}
		return a.deliver()
	})
	for _, c := range []fsm.Command{late, fsm.New(fsm.OpProfileDelete, fsm.ProfileDelete{Name: "once"})} {
		a, err := proposer.node.Propose(h.ctx(), c)
		must(t, errors.Join(err, a.Err()))
	}
	a := first.Load()
	h.writeMany(a.to.node, fsm.AnswersKept)

	_, err := a.deliver()

	must(t, err)
	if slices.Contains(a.to.profiles(), "once") {
		t.Error("the deleted profile was recreated")
	}
}

func TestPropose_FromLaggingMember(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	leader, behind := h.members[0], h.observe("o")
	var write sync.WaitGroup
	defer write.Wait()
	behind.appends.Lock()
	defer behind.appends.Unlock()
	h.writeMany(leader.node, fsm.AnswersKept/2)

	write.Go(func() {
		if a, err := behind.node.Propose(h.ctx(), createProfile("first try")); a.Index == 0 { // the local apply may time out
			t.Errorf("the write was not committed: %v", err)
		}
	})

	eventually(t, "the leader has the profile", func() error {
		if !t.Failed() && !slices.Contains(leader.profiles(), "first try") {
			return errors.New("profile missing")
		}
		return nil
	})
}

// writeMany writes at least the given number of records through a member, concurrently.
func (h *harness) writeMany(through *Node, many int) {
	var writes sync.WaitGroup
	const workers = 64
	for i := range workers {
		writes.Go(func() {
			for n := range many/workers + 1 {
				if _, err := through.Propose(h.ctx(), createProfile(fmt.Sprintf("%d-%d", i, n))); err != nil {
					h.t.Error(err)
				}
			}
		})
	}
	writes.Wait()
}
