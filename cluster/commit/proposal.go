package commit

import (
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// lifetime is for how many committed entries a proposal is valid. The other half of the answers
// that are kept is for the entries which are on their way into the log at the same time.
const lifetime = fsm.AnswersKept / 2

// proposal is an entry on its way to the leader, which may take several attempts.
//
// Members know a command that they have applied by its request id, but not for good: one that they
// have forgotten would be applied a second time, over what others have written since. So a proposal
// names an index after which all its copies are, and the leader takes none that has expired (S19).
type proposal struct {
	*Client
	what    string // for people
	data    []byte
	packed  []byte // a shorter form of a chunk, or nil
	after   uint64 // was committed before any copy could be in a log
	inDoubt bool   // an attempt may have put a copy there, so that after must not move any more
}

// attempt has a member that is taken for the leader commit it.
func (p *proposal) attempt(ctx context.Context, leader string) (reply, error) {
	if !p.inDoubt {
		p.after = max(p.after, p.Raft.CommitIndex(), p.Store.Applied()) // raft knows nothing at a start
	}
	for {
		r, err := p.send(ctx, leader)
		if err != nil || r.ExpiredAt == 0 {
			p.inDoubt = p.inDoubt || err != nil && mayBeAppended(ctx, err)
			return r, err
		}
		if p.inDoubt {
			return r, model.Problemf(model.Unavailable, "%s: the leader did not answer in time, and it may have been carried out: check before you try again", p.what)
		}
		p.after = r.ExpiredAt // this member is merely behind
	}
}

func (p *proposal) send(ctx context.Context, leader string) (r reply, err error) {
	if leader == p.Self {
		return p.applyHere(ctx, p.Self, p.after, p.data, p.packed)
	}
	tag := strconv.FormatUint(p.after, 10)
	if p.packed != nil && !p.Raft.Chunks.Refuses(leader) {
		if err = p.Calls.PostOnce(ctx, leader, pathPacked, tag, p.packed, &r); model.KindOf(err) != model.NotFound {
			return r, err
		}
		p.Raft.Chunks.Refuse(leader)
		p.Log.Info("sending the whole package instead of its changes", "reason", err)
	}
	err = p.Calls.PostOnce(ctx, leader, pathPropose, tag, p.data, &r)
	return r, err
}

// mayBeAppended reports whether an attempt that has failed may have put its entry into a log.
func mayBeAppended(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return true // it was given up: err says why, and not how far it had come
	}
	var moved *port.NotLeaderError
	if errors.As(err, &moved) {
		return moved.InDoubt
	}
	var silent *port.UnreachableError
	var network *net.OpError
	return errors.As(err, &silent) && !(errors.As(err, &network) && network.Op == "dial")
}

// expired reports whether members may have forgotten a copy of an entry that was committed between two
// indexes. A chunk changes nothing when it comes twice.
func expired(data []byte, after, now uint64) bool {
	return now > after && now-after > lifetime && !fsm.IsChunk(data)
}
