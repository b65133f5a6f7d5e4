package fsm

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
)

// TurnRef names a member's attempt, to grant or withdraw its turn.
type TurnRef struct {
	ID      string `json:"id"`
	Member  string `json:"member"`
	Attempt int    `json:"attempt"`
	Note    string `json:"note"`
}

// TurnClaim claims a granted turn.
type TurnClaim struct {
	ID      string `json:"id"`
	Member  string `json:"member"`
	Attempt int    `json:"attempt"`
	Boot    string `json:"boot"`
	Note    string `json:"note"`
}

// TurnStep is a compare-and-set on the turn holder's step. A step that ends the attempt releases the turn.
type TurnStep struct {
	ID      string     `json:"id"`
	Member  string     `json:"member"`
	Attempt int        `json:"attempt"`
	From    model.Step `json:"from"`
	To      model.Step `json:"to"`
	Boot    string     `json:"boot"`
	Reason  string     `json:"reason"`
	Note    string     `json:"note"`
	Failed  bool       `json:"failed"` // the build itself failed: remember its digest
	// LeftUnhealthy is set if a rollback continued although the reverted instance was unhealthy.
	LeftUnhealthy bool `json:"left-unhealthy,omitempty" level:"8"`

	ProbationAt time.Duration `json:"probation-at,omitempty" level:"11"` // see model.Turn

	Fault model.Fault `json:"fault,omitzero" level:"13"` // of a turn that has failed
}

// UpgradeChecked is the result of a member's trial run in this run of the upgrade.
type UpgradeChecked struct {
	ID       string   `json:"id"`
	Run      int      `json:"run"`
	Member   string   `json:"member"`
	Findings []string `json:"findings"`
	Note     string   `json:"note"`
	// Ranks holds the answers of the host's rank commands, by service.
	Ranks map[string]int `json:"ranks,omitempty" level:"8"`
}

// UpgradeMember reports that a member was skipped, has returned or is verified.
type UpgradeMember struct {
	ID     string `json:"id"`
	Member string `json:"member"`
	Note   string `json:"note"`
}

// UpgradeLate claims a turn on behalf of a lagging member that is already out of service.
type UpgradeLate struct {
	ID     string `json:"id"`
	Member string `json:"member"`
	Boot   string `json:"boot"` // the process that will swap
	Note   string `json:"note"`
}

// UpgradeCorrect fixes a recorded step that contradicts the member's running image. It is refused while a
// turn is open.
type UpgradeCorrect struct {
	ID     string     `json:"id"`
	Member string     `json:"member"`
	From   model.Step `json:"from"`
	To     model.Step `json:"to"`
	Reason string     `json:"reason"`
	Note   string     `json:"note"`
}

func turnOps() map[Op]op {
	ref, member := TurnRef{ID: "sample", Member: "sample"}, UpgradeMember{ID: "sample", Member: "sample"}
	return map[Op]op{
		OpTurnGrant:       with(grantTurn, ref),
		OpTurnBack:        with(grantRollback, ref),
		OpTurnClaim:       with(claimTurn, TurnClaim{ID: "sample", Member: "sample"}),
		OpTurnStep:        with(stepTurn, TurnStep{ID: "sample", Member: "sample"}),
		OpTurnWithdraw:    with(withdrawTurn, ref),
		OpUpgradeChecked:  with(checkedMember, UpgradeChecked{ID: "sample"}),
		OpUpgradeSkip:     with(skipMember, member),
		OpUpgradeBack:     with(memberReturned, member),
		OpUpgradeLate:     with(lateMember, UpgradeLate{ID: "sample", Member: "sample"}),
		OpUpgradeVerified: with(verifiedMember, member),
		OpUpgradeCorrect:  with(correctMember, UpgradeCorrect{ID: "sample", Member: "sample"}),
	}
}

// grantTurn grants the turn to a member, if it is free.
func grantTurn(e entry, c TurnRef) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if !mayTakeTurn(e, u) || u.Turn != nil || p.Step != model.StepWaiting || c.Attempt != p.Attempt+1 || kind.Dispatched(u) {
			return ErrConflict
		}
		p.Attempt = c.Attempt
		u.Turn = &model.Turn{Member: c.Member, Attempt: c.Attempt}
		return mayLease(e, lease.Lease{Run: u}, lease.Seen{}, c.Member)
	})
}

// grantRollback grants the turn to a member that must be reverted: during a rollback, or because its attempt
// failed but it still runs the new image (S5).
func grantRollback(e entry, c TurnRef) error {
	return changeMember(e.about(model.LineStep), c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if !mayRollBack(e, u) || u.Turn != nil || !revertDue(u, p) || c.Attempt != p.Attempt+1 {
			return ErrConflict
		}
		p.Attempt, p.Step, p.Since = c.Attempt, model.StepReverting, e.at
		u.Turn = &model.Turn{Member: c.Member, Attempt: c.Attempt, Back: true}
		return mayLease(e, lease.Lease{Run: u}, lease.Seen{}, c.Member)
	})
}

func revertDue(u *model.Upgrade, p *model.Progress) bool {
	return p.Step == model.StepReverting || u.Phase == model.PhaseFailed && p.Step == model.StepFailed
}

// claimTurn binds the turn to one member, attempt and process.
func claimTurn(e entry, c TurnClaim) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		turn := u.TurnOf(c.Member)
		if !hasTurn(u, c.Member, c.Attempt) || turn.Claimed || !mayClaim(e, u) {
			return ErrConflict
		}
		turn.Claimed, turn.Boot = true, c.Boot
		p.Claimed, p.Settled = e.at, ""
		p.Step, p.Since, p.Boot, p.Reason = model.StepClaimed, e.at, c.Boot, ""
		p.Waits = ""
		return nil
	})
}

// mayClaim reports whether the granted turn may still be claimed.
func mayClaim(e entry, u *model.Upgrade) bool {
	if u.Turn.Back {
		return mayRollBack(e, u)
	}
	return mayTakeTurn(e, u) && !(kind.Dispatched(u) && spec.Halted(u))
}

// mayTakeTurn reports whether members may be upgraded. That is allowed during the rollout. After the rollout,
// members may catch up unless a newer upgrade has superseded this one.
func mayTakeTurn(e entry, u *model.Upgrade) bool {
	if u.Outage.Active() {
		return false
	}
	return !maintenanceBars(e) && !u.Stop && u.Paused == nil && u.Rollback == "" && (u.Phase == model.PhaseRolling || u.Phase == model.PhaseFinished && isNewest(e, u))
}

// mayRollBack reports whether members may be reverted.
func mayRollBack(e entry, u *model.Upgrade) bool {
	if u.Outage.BarsRollback() {
		return false
	}
	return !maintenanceBars(e) && !u.Stop && u.Paused == nil && u.NoReturn == nil && isNewest(e, u) && (u.Phase == model.PhaseReverting || u.Phase == model.PhaseFailed && u.Rollback == "")
}

// isNewest reports whether u is the newest upgrade: no later one is staged or being staged in its place.
func isNewest(e entry, u *model.Upgrade) bool {
	v := NewView(e.tx).Brief()
	r, err := v.Recorded("")
	if err != nil {
		return false
	}
	keepsPlace := Separate(r.Level, u.Archive) && !u.Completed // until the next one starts
	if replaced, err := isStagingRival(e, u.Archive); err != nil || replaced && !keepsPlace {
		return false
	}
	runs, err := v.Runs()
	if err != nil {
		return false
	}
	if slices.ContainsFunc(runs, func(one *model.Upgrade) bool { return one.ID == u.ID }) {
		return true
	}
	runs, err = barringLateMembers(e)
	return err == nil && len(runs) == 0
}

// barringLateMembers returns the runs that must end before a member catches up with an earlier upgrade.
func barringLateMembers(e entry) ([]*model.Upgrade, error) {
	v := NewView(e.tx)
	r, err := v.Recorded("")
	if err != nil {
		return nil, err
	}
	runs, err := v.Runs()
	return slices.DeleteFunc(runs, func(u *model.Upgrade) bool { return behaviourAt(r.Level).catchesUpBeside && Keyed(r.Level, u) }), err
}

func hasTurn(u *model.Upgrade, member string, attempt int) bool {
	turn := u.TurnOf(member)
	return turn != nil && turn.Attempt == attempt
}

func stepTurn(e entry, c TurnStep) error {
	if err := rememberFailed(e, c); err != nil {
		return err
	}
	err := changeMember(e.about(model.LineStep), c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if !hasTurn(u, c.Member, c.Attempt) || p.Step != c.From {
			return ErrConflict
		}
		p.Step, p.Since, p.Boot, p.Reason, p.LeftUnhealthy = c.To, e.at, c.Boot, c.Reason, c.LeftUnhealthy
		p.Waits, p.Overdue = "", false
		u.TurnOf(c.Member).ProbationAt = c.ProbationAt
		began := ChangesHost(u, c.Member)
		switch c.To {
		case model.StepWaiting, model.StepReverting, model.StepDone, model.StepFailed, model.StepReverted:
			endTurn(u, c.Member)
			p.Settled = e.at
		}
		if c.To == model.StepFailed || c.To == model.StepReverted {
			keepFailure(u, p, model.Failure{Fault: c.Fault})
		}
		if began && (c.To == model.StepDone || c.To == model.StepFailed) {
			return recordTurn(e, u, *p)
		}
		if c.To == model.StepDone || c.To == model.StepFailed || c.To == model.StepReverted {
			return recordRelease(e, u, *p)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return blameTurn(e, c)
}

// rememberFailed records the image that a member was reverted from, so that the same build is also recognized
// in another package.
func rememberFailed(e entry, c TurnStep) error {
	if !c.Failed {
		return nil
	}
	return changeRecord(e, c.ID, func(u *model.Upgrade) error {
		if p := u.Member(c.Member); !hasTurn(u, c.Member, c.Attempt) || p == nil || p.Step != c.From {
			return ErrConflict
		}
		return rememberBuild(e, u, c.Member, c.Reason)
	})
}

// rememberBuild records why a member's build failed.
func rememberBuild(e entry, u *model.Upgrade, member, why string) error {
	cluster, err := must[model.Cluster](e.tx, bucketRecords, keyCluster)
	if err != nil {
		return err
	}
	if cluster.Failed == nil {
		cluster.Failed = map[string]string{}
	}
	build := u.Archive.Digest
	if m, known, err := get[model.Member](e.tx, bucketMembers, []byte(member)); err != nil {
		return err
	} else if image := u.Archive.Images[m.Platform]; known && image != "" && behaviourAt(cluster.Level).failedByImage {
		build = image
	}
	cluster.Failed[build] = why
	return e.put(bucketRecords, keyCluster, cluster)
}

// withdrawTurn takes back a turn that was not claimed.
func withdrawTurn(e entry, c TurnRef) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if !hasTurn(u, c.Member, c.Attempt) || u.TurnOf(c.Member).Claimed {
			return ErrConflict
		}
		endTurn(u, c.Member)
		return nil
	})
}

// changeMember changes one member's progress.
func changeMember(e entry, id, member, note string, change func(*model.Upgrade, *model.Progress) error) error {
	return changeUpgradeOf(e, id, member, note, func(u *model.Upgrade) error {
		p := u.Member(member)
		if p == nil {
			return ErrNotFound
		}
		return change(u, p)
	})
}

// changeHost changes every row of a member: it has one for each of its services.
func changeHost(e entry, id, member, note string, change func(*model.Upgrade, *model.Progress) error) error {
	return changeUpgradeOf(e, id, member, note, func(u *model.Upgrade) error {
		err := ErrNotFound
		for i := range u.Members {
			if u.Members[i].ID != member {
				continue
			}
			if err = change(u, &u.Members[i]); err != nil {
				break
			}
		}
		return err
	})
}

func checkedMember(e entry, c UpgradeChecked) error {
	return changeHost(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Phase != model.PhaseChecking && u.Phase != model.PhaseFinished || u.Runs != c.Run {
			return ErrConflict
		}
		p.Checked, p.Findings, p.Ranks = c.Run, c.Findings, c.Ranks
		return nil
	})
}

func skipMember(e entry, c UpgradeMember) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if !mayTakeTurn(e, u) || p.Step != model.StepWaiting || u.Turn != nil {
			return ErrConflict
		}
		p.Step, p.Since = model.StepSkipped, e.at
		return nil
	})
}

// memberReturned queues a member for a turn after all others. It is for a member that was skipped, joined
// later or did not come back in time.
func memberReturned(e entry, c UpgradeMember) error {
	if _, u, err := findUpgrade(e, c.ID); err == nil && !kind.Of(&u).MovesCluster {
		return changeUpgradeOf(e, c.ID, c.Member, c.Note, func(u *model.Upgrade) error {
			if u.Phase != model.PhaseFinished || !isNewest(e, u) || u.TurnOf(c.Member) != nil {
				return ErrConflict
			}
			return hostReturned(e, u, c.Member)
		})
	}
	return changeLate(e, c.ID, c.Member, c.Note, func(_ *model.Upgrade, p *model.Progress) error {
		if p.Step != model.StepExcluded && p.Step != model.StepFailed {
			return ErrConflict
		}
		p.Step, p.Since, p.Reason = model.StepWaiting, e.at, "back"
		return nil
	})
}

// lateMember combines grant, claim and the leaving step, for a member that cannot write because its store has
// stopped at an entry of a later version.
func lateMember(e entry, c UpgradeLate) error {
	return changeLate(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Turn != nil && u.Turn.Member == c.Member && u.Turn.Boot == c.Boot {
			return nil // a retry of a claim that was already applied
		}
		again := u.Turn != nil && u.Turn.Member == c.Member && u.Turn.Claimed // the member died before it swapped its binary
		first := u.Turn == nil && (p.Step == model.StepExcluded || p.Step == model.StepWaiting || p.Step == model.StepFailed)
		if !again && !first {
			return ErrConflict
		}
		p.Attempt++
		u.Turn = &model.Turn{Member: c.Member, Attempt: p.Attempt, Claimed: true, Boot: c.Boot}
		p.Step, p.Since, p.Boot, p.Reason = model.StepLeaving, e.at, c.Boot, ""
		p.Claimed, p.Settled = e.at, ""
		return nil
	})
}

// changeLate changes a member's progress in an ended upgrade that has not been superseded. It adds a member
// that joined later to the plan.
func changeLate(e entry, id, member, note string, change func(*model.Upgrade, *model.Progress) error) error {
	return changeUpgradeOf(e, id, member, note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseFinished || !isNewest(e, u) || !kind.Of(u).MovesCluster {
			return ErrConflict
		}
		m, err := must[model.Member](e.tx, bucketMembers, []byte(member))
		if err != nil {
			return err
		}
		if u.Member(member) == nil {
			u.Members = append(u.Members, model.Progress{ID: m.ID, From: m.Version, Image: m.Image, Step: model.StepExcluded, Since: e.at})
		}
		return change(u, u.Member(member))
	})
}

func verifiedMember(e entry, c UpgradeMember) error {
	return changeHost(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Phase != model.PhaseVerifying {
			return ErrConflict
		}
		p.Verified = true
		return nil
	})
}

// correctMember applies an UpgradeCorrect. It refuses while a turn is open, so it never changes a member that
// is being upgraded.
func correctMember(e entry, c UpgradeCorrect) error {
	return changeMember(e, c.ID, c.Member, c.Note, func(u *model.Upgrade, p *model.Progress) error {
		if u.Turn != nil || p.Step != c.From {
			return ErrConflict
		}
		p.Step, p.Since, p.Reason, p.Verified, p.LeftUnhealthy = c.To, e.at, c.Reason, false, false
		return nil
	})
}
