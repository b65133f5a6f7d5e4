package self

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// RaiseLimit is how long a member with old data waits for the others.
const RaiseLimit = 10 * time.Minute

// raiseInterval is the time between two looks at the other members.
const raiseInterval = 200 * time.Millisecond

// Raiser brings data from below fsm.OldestLevel to this build's protocol level. It runs on every member, while Raft
// does and before the engine or the API starts, so neither of them ever proposes at an old level.
//
// It needs every member, and not only a quorum: an old binary that returned later would apply the new level's
// commands by its own rules. Its commands exist at every level, and the new level is the last of them. Until then
// the old release can go on with the data.
type Raiser struct {
	*node.Node
	Waits func(reason string) // called when the reason for the wait changes
}

// Raise returns once this member's records are at fsm.OldestLevel or above. It refuses to run beside an older release.
func (r Raiser) Raise(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, RaiseLimit)
	defer cancel()
	for said := ""; ; {
		at, err := fsm.Find(r.Records, (*fsm.View).Recorded, r.Self.ID)
		if err != nil || !at.Old() {
			return err
		}
		reason, err := r.step(limited)
		switch {
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case limited.Err() != nil:
			return model.Problemf(model.Unavailable, "the data of protocol level %d was not converted within %s, because %s: "+
				"start this member again, or go back to the earlier theseusd on every member (docs/older-releases.md)", at.Level, RaiseLimit, said)
		case reason == "":
			continue
		case reason != said:
			said = reason
			r.Waits(reason)
		}
		sleep.For(limited, raiseInterval)
	}
}

// step commits this member's next command, or returns why it waits.
func (r Raiser) step(ctx context.Context) (reason string, err error) {
	p, err := r.Look()
	if err != nil || p.Cluster.Level >= fsm.OldestLevel {
		return "", err
	}
	levels := r.Cluster.Levels(ctx)
	if err := refuseOlder(p, levels); err != nil {
		return "", err
	}
	if absent := names(p, func(m model.Member) bool { return levels[m.ID] < fsm.Level }); absent != "" {
		return fmt.Sprintf("theseusd %s must be started on %s", r.Self.Version, absent), nil
	}
	next, reason := r.next(p)
	if reason != "" {
		return reason, nil
	}
	if err := r.Propose(ctx, next.op, next.body); err != nil {
		return fmt.Sprintf("the command %s has failed (%v)", next.op, err), nil
	}
	return "", nil
}

// command is a log command that is yet to be proposed.
type command struct {
	op   fsm.Op
	body any
}

// next returns this member's next command once all members answer, or why it has none. Each member first puts its
// binary on record, because that lets it start again while the cluster version is several releases behind.
func (r Raiser) next(p ledger.Picture) (c command, reason string) {
	if me, known := p.Members[r.Self.ID]; known && me.Image != r.Self.Image {
		me.Version, me.Image = r.Self.Version, r.Self.Image
		return command{fsm.OpMemberReport, fsm.MemberReport{Member: me}}, ""
	}
	if behind := names(p, func(m model.Member) bool { return m.Version != r.Self.Version }); behind != "" {
		return c, fmt.Sprintf("theseusd %s is not on record for %s, whose log says why", r.Self.Version, behind)
	}
	if !r.Cluster.Leading() {
		return c, "the leader has not raised the protocol level; its log says why"
	}
	if c, due := supersede(p, r.Self.Version); due {
		return c, ""
	}
	return command{fsm.OpClusterLevel, fsm.ClusterLevel{Before: p.Cluster.Level, Level: fsm.Level}}, ""
}

// refuseOlder returns an error if a member answers as a release that this build does not work with.
func refuseOlder(p ledger.Picture, levels map[string]int) error {
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		if level, answers := levels[id]; answers {
			errs = append(errs, fsm.Recent("the running member "+p.Members[id].Name, level))
		}
	}
	return errors.Join(errs...)
}

// names lists the members that fit, or returns "".
func names(p ledger.Picture, fits func(model.Member) bool) string {
	var all []string
	for _, m := range p.Members {
		if fits(m) {
			all = append(all, m.Name)
		}
	}
	natural.Sort(all)
	return natural.List(all, 10)
}
