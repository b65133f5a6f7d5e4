package drive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// askAgain is how long a member that has yet to apply something is left alone.
const askAgain = 5 * time.Millisecond

// askHealth asks a member on probation whether it is healthy: the process that reported,
// caught up with what this leader has applied.
func (d *Driver) askHealth(ctx context.Context, _ ledger.Picture, member string) error {
	if member == d.Self.ID { // who asks goes on, and could not answer itself
		d.healthy = &rollout.Healthy{Member: member, Boot: d.Self.Boot}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	target := d.Applied()
	for {
		h, err := peer.Ask(ctx, d.Cluster, member)
		if err != nil {
			return fmt.Errorf("check that %s is healthy: %w", member, err)
		}
		if h.Applied >= target {
			d.healthy = &rollout.Healthy{Member: member, Boot: h.Boot}
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s has applied %d, not %d yet", member, h.Applied, target)
		case <-time.After(askAgain):
		}
	}
}

// surveyEvery is how often members are asked after the end as long as one is silent, however
// often the records change.
const surveyEvery = time.Second

// compareEvery is how often records are compared after the end that differ.
const compareEvery = time.Minute

// survey asks every member whether it is well, all at once. While two versions are
// at work it also compares what they have made of the same commands.
func (d *Driver) survey(ctx context.Context, p ledger.Picture, _ string) error {
	if !rollout.UnderWay(p.Upgrade) && d.Now().Before(d.rest) {
		return errNoHurry
	}
	found, err := d.subject(p.Upgrade).Survey(ctx, p)
	if err != nil {
		return err
	}
	answered, silent := found.Healthy, found.Problems
	d.answered, d.leaders, d.reasons, d.apart = answered, found.Leaders, found.Reasons, nil
	if len(silent) > 0 && p.Upgrade.Phase == model.PhaseFailed {
		d.rest = d.Now().Add(surveyEvery)
		return errNoHurry
	}
	if len(silent) > 0 {
		return errors.New(strings.Join(silent, "; "))
	}
	if d.apart, err = d.agreed(ctx, p.Only(answered)); err != nil {
		d.answered = nil
		return fmt.Errorf("compare the members' records before the next one restarts: %w", err)
	}
	if len(d.apart) > 0 && p.Upgrade.Phase == model.PhaseFinished { // which does not end by that
		d.rest = d.Now().Add(compareEvery)
		return errors.New(strings.Join(d.apart, "; "))
	}
	seen := d.See(p)
	seen.Answered, seen.Leaders, seen.Reasons = answered, found.Leaders, found.Reasons // also if another wait has begun meanwhile
	if short := rollout.TooFew(p.Upgrade, seen); short != "" {
		return errors.New(short)
	}
	return nil
}

// SurveyMembers is the survey of theseusd, made by the member self.
func SurveyMembers(ctx context.Context, c peer.Caller, self string, p ledger.Picture) Survey {
	answered := map[string]bool{}
	var mu sync.Mutex // held for answered
	answer := func(id string, healthy bool) []string {
		mu.Lock()
		defer mu.Unlock()
		answered[id] = healthy
		return nil
	}
	silent := peer.Everyone(ctx, p.Members, func(ctx context.Context, m model.Member) []string {
		if m.ID == self {
			return answer(m.ID, true) // who asks goes on
		}
		if _, err := peer.Ask(ctx, c, m.ID); err != nil {
			if peer.IsAnswer(err) {
				answer(m.ID, false)
			}
			if row := p.Upgrade.Member(m.ID); row == nil || !rollout.Included(*row) {
				return nil
			}
			return []string{unhealthy(m, err)}
		}
		return answer(m.ID, true)
	})
	return Survey{Healthy: answered, Problems: silent}
}

// agreed compares the records of the members of p, if that is due.
func (d *Driver) agreed(ctx context.Context, p ledger.Picture) (apart []string, err error) {
	if p.Upgrade.OfServices() || !rollout.Compares(p.Upgrade, p.Mixed()) {
		return nil, nil
	}
	return d.Apart(ctx, p)
}

// pingEvery is how often the members that are waited for are asked whether they are there.
const pingEvery = 3 * time.Second

// missed records that members which are waited for do not answer, and that they do again; it
// reports whether it has. Nothing is decided by that: every wait has its deadline.
func (d *Driver) missed(ctx context.Context, p ledger.Picture) (told bool, err error) {
	waited := p.Only(rollout.Awaited(p.Upgrade)).Without(d.Self.ID).Members
	if len(waited) == 0 || !d.Cluster.Leading() {
		d.misses = 0
		return false, nil
	}
	if d.Now().Sub(d.pinged) < pingEvery {
		return false, nil
	}
	within := time.Second
	if p.Upgrade.Turn == nil { // a trial run keeps a machine busy, and nobody is out meanwhile
		within = pingEvery
	}
	gone := peer.Everyone(ctx, waited, func(ctx context.Context, m model.Member) []string {
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		if err := d.Cluster.Ping(ctx, m.ID); err != nil {
			return []string{unhealthy(m, err)}
		}
		return nil
	})
	d.pinged = d.Now()
	switch {
	case len(gone) == 0:
		d.misses = 0
		if !saysUnhealthy(p.Members, p.Upgrade.Wait.Why) {
			return false, nil // a member says itself what it stumbles over
		}
		return d.record(ctx, p, "")
	case d.misses == 0: // it restarts, say
		d.misses++
		return false, nil
	}
	return d.record(ctx, p, strings.Join(gone, "; "))
}

const notHealthy, noAnswer = " is not healthy: ", " does not answer: "

// saysUnhealthy reports whether why is what unhealthy says of one of the members.
func saysUnhealthy(members map[string]model.Member, why string) bool {
	for _, m := range members {
		if strings.HasPrefix(why, m.Name+notHealthy) || strings.HasPrefix(why, m.Name+noAnswer) {
			return true
		}
	}
	return false
}

// unhealthy says of a member that the upgrade waits for what is wrong with it. Who does not
// answer can only be started or removed: it is too late to leave it out.
func unhealthy(m model.Member, err error) string {
	if peer.IsAnswer(err) {
		return fmt.Sprintf("%s%s%v", m.Name, notHealthy, err)
	}
	return fmt.Sprintf("%s%sstart it, or remove it with `theseus system ha remove %s` (%v)", m.Name, noAnswer, m.Name, peer.Silence(err))
}
