package stage

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in attest*.go carries out the steps of a staging on each member. A member reports whether it has space for
// the package, and attests its own copy once all bytes have arrived. The leader turns a staging that every
// member attested into the staged upgrade, and drops a staging whose receiver has gone silent. The decisions are
// in attest_table.go.

const (
	// AttestLimit is how long a member may take to attest its copy.
	AttestLimit = 5 * time.Minute
	// Lease is how long the member that receives an upload may be silent before the staging is
	// dropped.
	Lease = time.Minute
)

// Attester carries out this member's steps of a staging. It is not safe for concurrent use.
type Attester struct {
	*node.Node
	Uploads *Receiver
	// Unpack extracts this member's part of a package, and returns the reasons why it cannot run here.
	Unpack func(context.Context, model.Archive) []string

	lease rollout.Clock // measures how long the member that receives the upload has been silent

	hasher *hasher // nil unless a copy is arriving

	// verified is the ID of the last staging whose copy was good. A vote that is not committed in time is repeated
	// without another verification, which would slow a busy cluster further.
	verified string
}

// Attend takes this member's next step in the current staging, if there is one.
func (a *Attester) Attend(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	if a.hasher != nil && (p.Staging == nil || p.Staging.ID != a.hasher.staging) {
		a.stopHasher()
	}
	if p.Staging == nil {
		return false, nil
	}
	s := a.look(p)
	if attestArriving(s) {
		a.startHasher(ctx, s.Staging)
	}
	switch rollout.Decide(rows(), s) {
	case reportRoom:
		return true, a.vote(ctx, fsm.OpStageAnswer, s.Staging, a.Uploads.Room(s.Archive))
	case attestCopy:
		return true, a.vote(ctx, fsm.OpStageAttest, s.Staging, a.attestOnce(ctx, s.Staging))
	case makeStaged:
		return true, a.commit(ctx, p)
	case drop:
		return true, a.drop(ctx, s.Staging)
	}
	return false, nil
}

// look returns this member's view of the current staging.
func (a *Attester) look(p ledger.Picture) situation {
	s := situation{Staging: p.Staging, self: a.Self.ID, leading: a.Cluster.Leading(), members: p.Members}
	if s.leading && !unreported(s) && !unattested(s) { // do not count the time in which the leader verifies its own copy, because it sees no lease renewals meanwhile
		renewal := fmt.Sprintf("lease of %s, renewal %d", s.ID, s.Renewed)
		s.silent = a.lease.Passed(model.Wait{}, renewal, time.Now())
	}
	return s
}

func (a *Attester) vote(ctx context.Context, op fsm.Op, s *model.Staging, reasons []string) error {
	return a.Propose(ctx, op, fsm.StageVote{
		ID: s.ID, Member: a.Self.ID,
		Vote: model.Vote{Incarnation: a.Self.Incarnation, Reasons: reasons},
	})
}
