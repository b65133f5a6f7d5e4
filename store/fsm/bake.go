package fsm

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// OpRunBake records the watch over the first hosts of a run.
const OpRunBake Op = "run.bake"

// RunBake records the progress or the end of a bake. If Member is set, it fails that first host instead.
type RunBake struct {
	ID        string     `json:"id"`
	Run       int        `json:"run"`
	Bake      model.Bake `json:"bake"`
	Member    string     `json:"member,omitempty"`
	Reason    string     `json:"reason,omitempty"`
	Withdrawn bool       `json:"withdrawn,omitempty"` // see model.Progress
	Note      string     `json:"note"`

	// These fields exist from IdentityLevel on.
	// Watch is true if the command sets only Bake.Waits, Bake.Crashes and Bake.Earlier.
	Watch bool         `json:"watch,omitempty" level:"10"`
	Blame *model.Blame `json:"blame,omitempty" level:"10"` // of Member's failure
	// At the end of the bake, Proven holds the versions that have passed it. Untried holds those that the others must not get.
	Proven  Proven                 `json:"proven,omitempty" level:"10"`
	Untried []model.PackageVersion `json:"untried,omitempty" level:"10"`
}

func bakeRun(e entry, c RunBake) error {
	err := changeUpgradeOf(e, c.ID, c.Member, c.Note, func(u *model.Upgrade) error {
		switch {
		case u.Runs != c.Run || !spec.Baking(u):
			return ErrConflict
		case c.Member != "":
			return failFirstHost(e, u, c)
		case c.Watch:
			return noteWatch(e, u, c.Bake)
		}
		return advanceBake(e, u, c)
	})
	if err != nil || c.Member == "" {
		return err
	}
	return blameHost(e, c.ID, c.Member)
}

func advanceBake(e entry, u *model.Upgrade, c RunBake) error {
	old := cmp.Or(u.Bake, &model.Bake{})
	outdated := old.Passed > c.Bake.Passed || !slices.Equal(old.Crashes, c.Bake.Crashes)
	early := c.Bake.Over && c.Bake.Passed < spec.BakeTime(u.Options)
	if outdated || early {
		return ErrConflict
	}
	if len(c.Bake.Superseded) == 0 {
		c.Bake.Superseded = old.Superseded
	}
	if !c.Bake.Over {
		c.Bake.Wait = old.Wait
		c.Bake.MoreWaits = old.MoreWaits
	}
	c.Bake.Earlier = old.Earlier
	c.Bake.At = e.at
	u.Bake = &c.Bake
	u.Withheld = append(slices.Clip(u.Withheld), c.Untried...)
	return noteBaked(e, u, c.Proven)
}

// noteWatch stops or starts the clock of a bake. A further crash sets it back to zero.
func noteWatch(e entry, u *model.Upgrade, seen model.Bake) error {
	if u.Bake == nil || len(seen.Crashes) < len(u.Bake.Crashes) {
		return ErrConflict
	}
	bake := *u.Bake
	if seen.Earlier > bake.Earlier {
		bake.Passed = min(bake.Passed+seen.Earlier-bake.Earlier, spec.BakeTime(u.Options))
		bake.Earlier = seen.Earlier
	}
	if len(seen.Crashes) > len(bake.Crashes) {
		bake.Passed, bake.Earlier = 0, 0
	}
	if seen.Wait != nil && seen.Wait.Since == "" { // from ServingLevel on, the proposer sets it
		seen.Wait.Since = e.at
		if bake.Wait != nil && spec.SameWait(bake.Wait.Cause, seen.Wait.Cause) {
			seen.Wait.Since = bake.Wait.Since
		}
	}
	bake.Wait, bake.Crashes = seen.Wait, seen.Crashes
	bake.MoreWaits = seen.MoreWaits
	bake.At = e.at
	u.Bake = &bake
	return nil
}

func failFirstHost(e entry, u *model.Upgrade, c RunBake) error {
	p := u.Member(c.Member)
	if p == nil || !slices.Contains(u.Options.First, c.Member) {
		return ErrConflict
	}
	p.Step, p.Since, p.Reason = model.StepFailed, e.at, c.Reason
	p.Withdrawn = c.Withdrawn
	keepFailure(u, p, model.Failure{InBake: !c.Withdrawn})
	if c.Blame != nil && p.Host != nil {
		p.Host.Blame = c.Blame
		p.Host.Blame.InBake = true
	}
	u.Bake = nil
	return nil
}
