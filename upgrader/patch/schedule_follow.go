package patch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// followSchedule gives the open runs of a schedule its present window, hosts and options.
func (s *Service) followSchedule(ctx context.Context, schedule model.PatchSchedule) error {
	p, err := s.Look()
	if err != nil {
		return err
	}
	for _, up := range p.Runs {
		if !worksFor(up, schedule.Name) {
			continue
		}
		c, err := amendment(p, up, schedule)
		if err != nil {
			return err
		}
		if !c.Changes(up) {
			continue
		}
		if err := ledger.IgnoreConflict(s.Propose(ctx, fsm.OpRunAmend, c)); err != nil {
			return err
		}
	}
	return nil
}

// worksFor reports whether the schedule with a name has started a run, and that run goes on.
func worksFor(up *model.Upgrade, schedule string) bool {
	return patch.Purpose(up) != "" && up.Archive.Hosts.Scheduled.Schedule == schedule && up.Status() == "working" && !up.Stop
}

// amendment returns the command that makes a run follow its schedule. A host that the schedule has gained waits for a later run.
func amendment(p ledger.Picture, up *model.Upgrade, schedule model.PatchSchedule) (fsm.RunAmend, error) {
	first, others := label.Scheduled(schedule, p.Members, p.Labels)
	selected := slices.Concat(first, others)
	if patch.Purpose(up) != model.PatchRegular {
		schedule.Options = withoutBake(p, schedule, up.Archive.Hosts.Only)
	}
	if patch.Purpose(up) == model.PatchSearch {
		selected = first
	}
	order, request, err := scheduledRun(schedule)
	c := fsm.RunAmend{ID: up.ID, Run: up.Runs, Before: up.Options, Options: followedOptions(up, request.Options),
		Reboot: order.Reboot, RestartOthers: order.RestartOthers}
	if up.Turn != nil && up.Archive.Hosts.Reboot == model.RebootNever { // these turns were granted without regard to the voters
		c.Reboot = model.RebootNever
	}
	c.Options.First = lists.Without(up.Options.First, func(id string) bool {
		_, isMember := p.Members[id]
		return isMember && !slices.Contains(first, id)
	})
	for _, row := range up.Members {
		if row.Step == model.StepWaiting && !slices.Contains(selected, row.ID) {
			c.Drop = append(c.Drop, row.ID)
		}
	}
	for _, name := range cmp.Or(schedule.Options, &model.PatchOptions{}).Exclude {
		if m, known := p.Named(name); known && (up.Member(m.ID) == nil || slices.Contains(c.Drop, m.ID)) {
			c.Options.Exclude = local.AppendMissing(slices.Clip(c.Options.Exclude), m.ID)
		}
	}
	c.Note = "its schedule has changed, and the run follows it, with the window " + schedule.Window
	if len(c.Drop) > 0 {
		c.Note += ", and without " + rollout.Names(c.Drop, p.Members)
	}
	otherFirst := (request.Options.More[model.OptionFirst] == "") != (len(up.Options.First) == 0)
	lostFirst := len(c.Options.First) == 0 && len(up.Options.First) > 0
	lostHosts := len(c.Drop) > 0 && len(c.Drop) == len(up.Members)
	if otherFirst || lostFirst || lostHosts || order.Security && !up.Archive.Hosts.Security {
		c.Stop = true
		c.Note = "its schedule now has other hosts or fewer updates, so the run ends, and the next one follows the schedule"
	}
	if !c.Changes(up) {
		waits := func(id string) bool { return up.Member(id) != nil && up.Member(id).Step == model.StepWaiting }
		c.Drop = those(setAside(p, up, others, time.Now()), waits)
		c.LeftOut = true
		c.Stop = len(c.Drop) > 0 && len(c.Drop) == len(up.Members)
		c.Note = "a blackout outlasts the window, so a later run takes " + rollout.Names(c.Drop, p.Members)
	}
	return c, err
}

// followedOptions returns a run's options with the values of its schedule. It keeps what an operator has accepted for this run.
func followedOptions(up *model.Upgrade, wanted model.Options) model.Options {
	o := up.Options
	o.Window = wanted.Window
	o.Deadline = wanted.Deadline
	o.Probation = wanted.Probation
	o.Await = wanted.Await
	if wanted.Beside() == o.Beside() { // the two ways to grant turns keep different records
		o.More = wanted.More
	}
	if up.Held == 0 {
		o.HoldAfter = wanted.HoldAfter
	}
	acceptedAtWork := []string{model.IgnoreNetwork, model.IgnoreLosses, model.IgnoreBlackout, model.IgnoreAlerts, patch.FindingUndo}
	o.Ignore = nil
	for _, name := range up.Options.Ignore {
		byOperator := up.Runs > 1 || slices.Contains(acceptedAtWork, name)
		if byOperator || slices.Contains(wanted.Ignore, name) {
			o.Ignore = append(o.Ignore, name)
		}
	}
	o.Ignore = local.AppendMissing(o.Ignore, wanted.Ignore...)
	return o
}
