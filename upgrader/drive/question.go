package drive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// maxPollInterval is the longest polling interval for a member that is still applying the log. Most members are
// only one entry behind, so the first polls come sooner.
const maxPollInterval = 5 * time.Millisecond

// askHealth returns an error unless a member on probation is healthy and has applied as many log entries as
// this leader. It remembers which process answered.
func (d *Driver) askHealth(ctx context.Context, _ ledger.Picture, member string) error {
	if member == d.Self.ID { // the loop is running here, and could not answer its own call
		d.healthy = &rollout.Healthy{Member: member, Boot: d.Self.Boot}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	target := d.Records.Applied()
	for pause := time.Millisecond; ; pause = min(2*pause, maxPollInterval) {
		h, err := peer.Ask(ctx, d.Cluster, member)
		if err != nil {
			return fmt.Errorf("check that %s is healthy: %w", member, err)
		}
		if h.Applied >= target {
			d.healthy = &rollout.Healthy{Member: member, Boot: h.Boot}
			return nil
		}
		if !sleep.For(ctx, pause) {
			return fmt.Errorf("%s is still catching up with the log: it has applied entry %d, and must reach entry %d", member, h.Applied, target)
		}
	}
}

// surveyEvery is the minimum interval between surveys after a failed upgrade while a member is silent, however
// often the records change.
const surveyEvery = time.Second

// compareEvery is the minimum interval between comparisons of diverged records after a finished upgrade.
const compareEvery = time.Minute

// survey asks the members in parallel whether they are healthy. While two versions run, it also compares
// their records.
func (d *Driver) survey(ctx context.Context, p ledger.Picture, up *model.Upgrade, _ string) error {
	if !rollout.UnderWay(up) && d.Now().Before(d.nextSurvey) {
		return errRetryLater
	}
	spared := d.spared(p, up)
	asked := p.Without(spared...)
	d.forgetAnswers(asked)
	found, err := d.subject(up).Survey(ctx, asked, up)
	if err != nil {
		return err
	}
	for _, id := range spared {
		found.Healthy[id] = true
	}
	answered, silent := found.Healthy, found.Problems
	d.answered, d.leaders, d.reasons, d.instances, d.apart = answered, found.Leaders, found.Reasons, found.Instances, nil
	if len(silent) > 0 && up.Phase == model.PhaseFailed {
		d.nextSurvey = d.Now().Add(surveyEvery)
		return errRetryLater
	}
	if len(silent) > 0 {
		return errors.New(strings.Join(silent, "; "))
	}
	if d.apart, err = d.compareRecords(ctx, asked.Only(answered), up); err != nil {
		d.answered = nil
		return fmt.Errorf("compare the members' records before the next one restarts: %w", err)
	}
	if len(d.apart) > 0 && up.Phase == model.PhaseFinished { // differing records cannot fail a finished upgrade, so compare them less often
		d.nextSurvey = d.Now().Add(compareEvery)
		return errors.New(strings.Join(d.apart, "; "))
	}
	if len(d.apart) == 0 {
		d.keepAnswers(asked.Only(answered), up)
	}
	seen := d.See(p, up)
	seen.Answered, seen.Leaders, seen.Reasons, seen.Instances = answered, found.Leaders, found.Reasons, found.Instances // use these answers even if another wait has begun meanwhile
	if short := rollout.TooFew(up, seen); short != "" {
		return errors.New(short)
	}
	return nil
}

// SurveyMembers surveys the health of theseusd on all members. self is the caller's ID.
func SurveyMembers(ctx context.Context, c peer.Caller, self string, p ledger.Picture, up *model.Upgrade) Survey {
	answered := map[string]bool{}
	var mu sync.Mutex // guards answered
	answer := func(id string, healthy bool) []string {
		mu.Lock()
		defer mu.Unlock()
		answered[id] = healthy
		return nil
	}
	silent := peer.Everyone(model.Unhurried(ctx), p.Members, func(ctx context.Context, m model.Member) []string {
		if m.ID == self {
			return answer(m.ID, true) // the caller's loop is running
		}
		if _, err := peer.Ask(ctx, c, m.ID); err != nil {
			if peer.IsAnswer(err) {
				answer(m.ID, false)
			}
			if row := up.Member(m.ID); row == nil || !rollout.Included(*row) {
				return nil
			}
			return []string{unhealthy(m, err)}
		}
		return answer(m.ID, true)
	})
	return Survey{Healthy: answered, Problems: silent}
}

// compareRecords compares the records of p's members if a comparison is due, and describes those that
// differ.
func (d *Driver) compareRecords(ctx context.Context, p ledger.Picture, up *model.Upgrade) (apart []string, err error) {
	if !kind.Of(up).MovesCluster || !rollout.Compares(up, p.Mixed()) {
		return nil, nil
	}
	return d.Apart(ctx, p, up)
}

// pingEvery is the interval between pings of the awaited members.
const pingEvery = 3 * time.Second

// toPing returns the other members that this leader waits for, except those that wait for earlier members themselves.
func (d *Driver) toPing(p ledger.Picture, up *model.Upgrade) map[string]model.Member {
	if !d.Cluster.Leading() {
		return nil
	}
	awaited := rollout.Awaited(up)
	for id := range rollout.Queued(up) {
		delete(awaited, id)
	}
	return p.Only(awaited).Without(d.Self.ID).Members
}

// pingAwaited records that awaited members have stopped or resumed answering, and reports whether it changed the
// record.
func (d *Driver) pingAwaited(ctx context.Context, p ledger.Picture, up *model.Upgrade) (wrote bool, err error) {
	waited := d.toPing(p, up)
	if len(waited) == 0 {
		d.misses = 0
		d.absentSince = nil
		return false, nil
	}
	if d.Now().Sub(d.pinged) < pingEvery {
		return false, nil
	}
	within := time.Second
	if up.Turn == nil { // allow more time outside a turn: trial runs load the hosts, and no member is out of service
		within = pingEvery
	}
	gone := d.ping(ctx, waited, within)
	switch {
	case kind.Dispatched(up) && up.Turn != nil: // rollout.Dispatch records each host's absence
		return false, nil
	case len(gone) == 0:
		d.misses, d.silentSince = 0, time.Time{}
		if !up.Wait.Unanswered {
			return false, nil // keep an obstacle that the member reported itself
		}
		return d.record(ctx, p, up, model.Wait{})
	case rollout.HoldsHost(up):
		return d.reportAbsentHost(ctx, p, up)
	case d.misses == 0: // one miss may be just a restart
		d.misses++
		return false, nil
	}
	return d.record(ctx, p, up, model.Wait{Why: strings.Join(gone, "; "), Unanswered: true})
}

// ping notes the absences of some members, and describes those that do not answer.
func (d *Driver) ping(ctx context.Context, members map[string]model.Member, within time.Duration) []string {
	var silent []string
	var mu sync.Mutex // guards silent
	problems := peer.Everyone(ctx, members, func(ctx context.Context, m model.Member) []string {
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		err := d.Cluster.Ping(ctx, m.ID)
		if err == nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		silent = append(silent, m.ID)
		return []string{unhealthy(m, err)}
	})
	d.pinged = d.Now()
	d.noteAbsences(members, silent)
	return problems
}

// reportAbsentHost records that the host with the turn has been silent for longer than a reboot should take.
func (d *Driver) reportAbsentHost(ctx context.Context, p ledger.Picture, up *model.Upgrade) (wrote bool, err error) {
	if d.silentSince.IsZero() {
		d.silentSince = d.Now()
	}
	limit := rollout.ReturnLimit(up.Options)
	if d.Now().Sub(d.silentSince) < limit {
		return false, nil
	}
	why := rollout.NotReturned(p.Members[up.Turn.Member].Name, up.Options)
	return d.record(ctx, p, up, model.Wait{Why: why, Unanswered: true})
}

// unhealthy describes the problem of an awaited member. For a silent member it advises a start or a removal,
// because a running upgrade can no longer exclude members.
func unhealthy(m model.Member, err error) string {
	if peer.IsAnswer(err) {
		return fmt.Sprintf("%s is not healthy: %v", m.Name, err)
	}
	return fmt.Sprintf("%s does not answer: start it, or remove it with `theseus system ha remove %s` (%v)", m.Name, m.Name, peer.Silence(err))
}
