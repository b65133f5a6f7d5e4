package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/theseusd/theseus/cluster/port"
)

// confirmTerm returns nil once a majority of the voters, including this member, reports no term later than
// term. It uses only requests sent after the call began.
func (n *Node) confirmTerm(ctx context.Context, term uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	voters := n.raft.Voters()
	heard := make(chan uint64, len(voters)) // a voter's term; zero for no answer
	for _, voter := range voters {
		if voter == n.Self.ID {
			heard <- n.raft.Term()
			continue
		}
		go func() {
			t, _ := n.terms.of(voter, n.askTerm).ask(ctx)
			heard <- t
		}()
	}
	yes := 0
	for range voters {
		switch t := <-heard; {
		case t > term:
			return n.raft.NotLeader()
		case t > 0:
			yes++
		}
		if yes > len(voters)/2 {
			return nil
		}
	}
	return &port.NotLeaderError{Cause: errors.New("it cannot reach a majority")}
}

// askTerm returns a voter's current term. It is not cancelled when the answer is no longer needed: net/http
// would close the connection, and the next call would need a new handshake.
func (n *Node) askTerm(voter string) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), busyLimit)
	defer cancel()
	p, err := n.pingOne(ctx, voter)
	return p.Term, err
}

// terms batches the term requests to each voter.
type terms struct {
	mu  sync.Mutex
	all map[string]*rounds[uint64] // by the voter's id
}

func (t *terms) of(voter string, ask func(string) (uint64, error)) *rounds[uint64] {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = map[string]*rounds[uint64]{}
	}
	if t.all[voter] == nil {
		t.all[voter] = roundsOf(func() (uint64, error) { return ask(voter) })
	}
	return t.all[voter]
}
