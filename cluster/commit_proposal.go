package cluster

import (
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// proposalLifetime is the number of committed entries after which a proposal expires. It is half the number of
// answers that members keep for detecting duplicates. The other half is a margin for entries that are still
// in flight.
const proposalLifetime = fsm.AnswersKept / 2

// proposal is an entry being sent to the leader, possibly in several attempts.
//
// Members detect duplicates by request ID, but keep only recent IDs. A late duplicate would be applied again
// and overwrite newer writes. So a proposal carries a log index from before its first copy could have been
// appended, and the leader rejects the proposal once that index is too old (S19).
type proposal struct {
	*Node
	what    string // the operation, for error messages
	data    []byte
	packed  []byte // a shorter form of a chunk, or nil
	after   uint64 // an index committed before any copy could have been appended
	inDoubt bool   // true if an attempt may have appended a copy; the field after must then stay unchanged
}

// attempt asks the presumed leader to commit the proposal.
func (p *proposal) attempt(ctx context.Context, leader string) (proposalReply, error) {
	if !p.inDoubt {
		p.after = max(p.after, p.raft.CommitIndex(), p.Store.Applied()) // also use the applied index, because Raft's commit index is 0 after a restart
	}
	for {
		r, err := p.send(ctx, leader)
		if err != nil || r.ExpiredAt == 0 {
			p.inDoubt = p.inDoubt || err != nil && mayBeAppended(ctx, err)
			return r, err
		}
		if p.inDoubt {
			return r, model.Problemf(model.Unavailable, "%s: the leader did not answer in time, and the request may have been carried out: check before you try again", p.what)
		}
		p.after = r.ExpiredAt // no copy was appended: this member is just lagging
	}
}

func (p *proposal) send(ctx context.Context, leader string) (r proposalReply, err error) {
	if leader == p.Self.ID {
		return p.applyHere(ctx, p.Self.ID, p.after, p.data, p.packed)
	}
	tag := strconv.FormatUint(p.after, 10)
	if p.packed != nil && !p.raft.Chunks.Refuses(leader) {
		if err = p.calls.PostOnce(ctx, leader, pathPacked, tag, p.packed, &r); model.KindOf(err) != model.NotFound {
			return r, err
		}
		p.raft.Chunks.Refuse(leader)
		p.Log.Info("sending the whole package instead of its changes", "reason", err)
	}
	err = p.calls.PostOnce(ctx, leader, pathPropose, tag, p.data, &r)
	return r, err
}

// mayBeAppended reports whether a failed attempt may have appended its entry.
func mayBeAppended(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return true // cancelled: err does not show how far the attempt got
	}
	if moved, ok := errors.AsType[*port.NotLeaderError](err); ok {
		return moved.InDoubt
	}
	var silent *port.UnreachableError
	var network *net.OpError
	return errors.As(err, &silent) && !(errors.As(err, &network) && network.Op == "dial")
}

// proposalExpired reports whether so many entries were committed between the indexes after and now that members
// might fail to detect a duplicate. Chunks are idempotent and never expire.
func proposalExpired(data []byte, after, now uint64) bool {
	return now > after && now-after > proposalLifetime && !fsm.IsChunk(data)
}
