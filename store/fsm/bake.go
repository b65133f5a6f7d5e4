package fsm

import (
	"slices"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/model"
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
}

func bakeRun(e entry, c RunBake) error {
	return changeUpgradeOf(e, c.ID, c.Member, c.Note, func(u *model.Upgrade) error {
		if u.Runs != c.Run || !dispatch.Baking(u) {
			return ErrConflict
		}
		if c.Member != "" {
			return failFirstHost(e, u, c)
		}
		if u.Bake != nil && u.Bake.Passed > c.Bake.Passed || c.Bake.Over && c.Bake.Passed < dispatch.BakeTime(u.Options) {
			return ErrConflict
		}
		if u.Bake != nil && len(c.Bake.Superseded) == 0 {
			c.Bake.Superseded = u.Bake.Superseded
		}
		c.Bake.At = e.at
		u.Bake = &c.Bake
		return nil
	})
}

func failFirstHost(e entry, u *model.Upgrade, c RunBake) error {
	p := u.Member(c.Member)
	if p == nil || !slices.Contains(u.Options.First, c.Member) {
		return ErrConflict
	}
	p.Step, p.Since, p.Reason = model.StepFailed, e.at, c.Reason
	p.Withdrawn = c.Withdrawn
	u.Bake = nil
	return nil
}
