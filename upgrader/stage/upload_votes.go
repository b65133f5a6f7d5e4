package stage

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pollInterval is how often to check for members that cannot vote. Polling is needed because the records do
// not show that a member is unable to vote.
const pollInterval = 100 * time.Millisecond

// awaitVotes waits until every member that is able to has voted on whether it can take the package. If any
// refuses or cannot vote, the error lists all their reasons. The limit begins anew with each vote.
func (r *Receiver) awaitVotes(ctx context.Context, id string, limit time.Duration, what string, of func(*model.Staging) map[string]model.Vote) error {
	ctx, deadline := peer.WithIdleLimit(ctx, limit)
	defer deadline.Stop()
	return r.collectVotes(ctx, id, deadline, what, of)
}

// awaitAttests is like awaitVotes, for attestations. The timeout is extended while a member is still catching
// up with the log. sealed is the log index that it must reach.
func (r *Receiver) awaitAttests(ctx context.Context, id string, sealed uint64) error {
	ctx, deadline := peer.WithIdleLimit(ctx, AttestLimit)
	defer deadline.Stop()
	applied := map[string]uint64{}
	deadline.Poll(func(ctx context.Context) (advanced bool) {
		p, err := r.Look()
		if err != nil || p.Staging == nil {
			return false
		}
		for member := range p.Members {
			if _, voted := p.Staging.Attests[member]; voted || !p.Staging.Awaits(member) || applied[member] >= sealed {
				continue
			}
			ask, cancel := context.WithTimeout(ctx, peer.Limit)
			h, err := peer.Ask(model.Unhurried(ask), r.Cluster, member)
			cancel()
			if err == nil && h.Applied > applied[member] {
				applied[member], advanced = h.Applied, true
			}
		}
		return advanced
	})
	return r.collectVotes(ctx, id, deadline, "verify its own copy", func(s *model.Staging) map[string]model.Vote { return s.Attests })
}

// collectVotes waits for the votes until ctx is done, and extends its deadline with each vote. The parameter what is
// used only in the error message.
func (r *Receiver) collectVotes(ctx context.Context, id string, deadline *peer.IdleDeadline, what string, of func(*model.Staging) map[string]model.Vote) error {
	began := time.Now()
	for counted := 0; ; {
		changed := r.Records.Changed()
		p, err := r.Look()
		if err != nil {
			return err
		}
		if p.Staging == nil || p.Staging.ID != id {
			return outcome(p, id)
		}
		votes := of(p.Staging)
		if len(votes) > counted {
			counted = len(votes)
			deadline.Extend()
		}
		if awaitsHostInTurn(p, votes) && time.Since(began) < placeLimit {
			deadline.Extend()
		}
		late, reasons := r.unableAmong(p, notVoted(p.Staging, votes, p.Members))
		reasons = append(refusals(votes, p.Members), reasons...)
		if len(late) == 0 {
			return verdict(reasons)
		}
		select {
		case <-changed:
		case <-time.After(pollInterval):
		case <-ctx.Done():
			for _, name := range late {
				reasons = append(reasons, fmt.Sprintf("%s: did not %s within %s: is it up? start it; or leave it out with --exclude %s; or remove it with `theseus system ha remove %s`", name, what, deadline.Limit(), name, name))
			}
			return verdict(reasons)
		}
	}
}

// awaitsHostInTurn reports whether the staging of a separate package lacks the vote of a host that another run may have rebooted.
func awaitsHostInTurn(p ledger.Picture, votes map[string]model.Vote) bool {
	for _, l := range p.Estate().Leases() {
		_, voted := votes[l.Host]
		if !voted && l.Run != nil && p.Staging.Awaits(l.Host) && p.Separate(p.Staging.Archive) {
			return true
		}
	}
	return false
}

// unableAmong returns the named members that may still vote, and the reasons given by those that cannot.
func (r *Receiver) unableAmong(p ledger.Picture, names []string) (late, reasons []string) {
	for id, why := range r.Cluster.Unable() {
		if name := p.Members[id].Name; slices.Contains(names, name) {
			reasons = append(reasons, fmt.Sprintf("%s: %s; or leave it out with --exclude %s", name, why, name))
			names = slices.DeleteFunc(names, func(n string) bool { return n == name })
		}
	}
	natural.Sort(reasons)
	return names, reasons
}

func verdict(reasons []string) error {
	if len(reasons) == 0 {
		return nil
	}
	return &model.Problem{Kind: model.Refused, Messages: reasons}
}

// await waits for the staging to end, and returns its outcome.
func (r *Receiver) await(ctx context.Context, id string) error {
	for {
		changed := r.Records.Changed()
		p, err := r.Look()
		if err != nil {
			return err
		}
		if p.Staging == nil || p.Staging.ID != id {
			return outcome(p, id)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return model.Problemf(model.Unavailable, "the package was not staged in time; still waiting for: %s",
				strings.Join(notVoted(p.Staging, p.Staging.Attests, p.Members), ", "))
		}
	}
}

// outcome returns nil if the staging with that ID succeeded and is now on record.
func outcome(p ledger.Picture, id string) error {
	if p.ByID(id) != nil {
		return nil
	}
	return model.Problemf(model.Conflict, "the staging was dropped: the upload was refused, or it was unstaged")
}

// refusals returns the reasons of all negative votes, each prefixed with the member's name.
func refusals(votes map[string]model.Vote, members map[string]model.Member) []string {
	var all []string
	for id, v := range votes {
		for _, reason := range v.Reasons {
			all = append(all, members[id].Name+": "+reason)
		}
	}
	natural.Sort(all)
	return all
}

// notVoted returns the names of the awaited members that have not voted.
func notVoted(s *model.Staging, votes map[string]model.Vote, members map[string]model.Member) []string {
	var names []string
	for id, m := range members {
		if _, voted := votes[id]; !voted && s.Awaits(id) {
			names = append(names, m.Name)
		}
	}
	natural.Sort(names)
	return names
}
