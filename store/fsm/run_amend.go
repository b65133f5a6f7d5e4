package fsm

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// OpRunAmend makes an open patch follow its schedule.
const OpRunAmend Op = "run.amend"

// RunAmend replaces the options of a run, unless they are no longer Before.
type RunAmend struct {
	ID            string           `json:"id"`
	Run           int              `json:"run"`
	Before        model.Options    `json:"before"`
	Options       model.Options    `json:"options"`
	Reboot        model.RebootRule `json:"reboot"`
	RestartOthers bool             `json:"restart-others,omitempty"`
	Drop          []string         `json:"drop,omitempty"`     // the IDs of waiting hosts that no longer take part
	LeftOut       bool             `json:"left-out,omitempty"` // they are still in its schedule
	Stop          bool             `json:"stop,omitempty"`     // the run cannot follow, and ends after its open turns
	Note          string           `json:"note"`
}

func amendRun(e entry, c RunAmend) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if !patch.IsPatch(u) || u.Runs != c.Run || u.Status() != "working" || !sameJSON(u.Options, c.Before) {
			return ErrConflict
		}
		if c.Stop {
			u.Stop = true
			return nil
		}
		for _, id := range c.Drop {
			if row := u.Member(id); row == nil || row.Step != model.StepWaiting {
				return ErrConflict
			}
			*u = without(*u, id)
		}
		order := *u.Archive.Hosts
		order.Reboot = c.Reboot
		order.RestartOthers = c.RestartOthers
		if c.LeftOut && order.Scheduled != nil {
			order.Scheduled = new(*order.Scheduled)
			order.Scheduled.LeftOut = slices.Concat(order.Scheduled.LeftOut, c.Drop)
		}
		u.Archive.Hosts = &order
		u.Options = c.Options
		return nil
	})
}

// Changes reports whether the command would change a run.
func (c RunAmend) Changes(u *model.Upgrade) bool {
	order := u.Archive.Hosts
	sameOrder := order.Reboot == c.Reboot && order.RestartOthers == c.RestartOthers
	return c.Stop || len(c.Drop) > 0 || !sameOrder || !sameJSON(u.Options, c.Options)
}

func sameJSON(a, b model.Options) bool {
	x, _ := json.Marshal(a) // cannot fail for this type
	y, _ := json.Marshal(b)
	return bytes.Equal(x, y)
}
