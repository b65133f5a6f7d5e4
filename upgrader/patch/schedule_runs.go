package patch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// This file chooses the next run of a schedule: the catch-up of hosts that have missed proven versions, a search among the
// suspects of a failure, or the regular patch.

// opening holds the records from which a schedule chooses in one opening of its window.
type opening struct {
	ledger.Picture
	fsm.Opening
	schedule scheduleFacts
	now      time.Time
	due      bool // the schedule exists, and may start a run now
}

func (s *Service) lookAtOpening(name string, now time.Time) (opening, error) {
	return turn.ReadProofFacts(s.Records, now, func(f turn.ProofFacts) (opening, error) {
		all, err := schedulesOf(f)
		for _, one := range all {
			if one.Name == name {
				return opening{Picture: f.Picture, Opening: one.progress.In(stamp(one.open.Until(now))), schedule: one, now: now,
					due: !one.nextAttempt(f.Picture, now).After(now)}, nil
			}
		}
		return opening{}, err
	})
}

// choice is a run that a schedule could start.
type choice struct {
	model.ScheduledPatch
	hosts []string // nil for all of the schedule's
}

var regularPatch = choice{ScheduledPatch: model.ScheduledPatch{Purpose: model.PatchRegular}}

// choices returns the runs that a schedule could start, in the order in which it tries them. Only a catch-up goes beside another run.
func (o opening) choices(f turn.ProofFacts) ([]choice, error) {
	catchUp, err := o.catchUp(f)
	if err != nil || o.schedule.earlier != nil {
		return catchUp, err
	}
	searches, err := o.searches(f.View)
	return slices.Concat(catchUp, searches, []choice{regularPatch}), err
}

// startNext starts the first choice that is not refused. Otherwise it returns the last refusal.
func (s *Service) startNext(ctx context.Context, o opening) (started bool, err error) {
	choices, err := turn.ReadProofFacts(s.Records, o.now, o.choices)
	if err != nil {
		return false, err
	}
	for _, c := range choices {
		if err = s.startScheduled(ctx, o, c); !isRefusal(err) {
			return err == nil, err
		}
	}
	return false, err
}

func (s *Service) startScheduled(ctx context.Context, o opening, c choice) error {
	var leftOut []string
	check := func() (d control.Draft, err error) {
		d, leftOut, err = s.checkFitHosts(ctx, o, c)
		return d, err
	}
	_, err := control.StartDraft(check, func(d control.Draft) error {
		command := d.HostsStart()
		command.Schedule, command.Closes = o.schedule.Name, o.Closes
		command.Missed = o.missed()
		if len(leftOut) > 0 {
			command.Note += "; left out until they are ready: " + natural.List(leftOut, patch.Few)
		}
		return s.Propose(ctx, fsm.OpHostsStart, command)
	})
	return err
}

// checkFitHosts checks a run, if need be without the hosts that would refuse it, which it then describes. They still count against
// their groups. A first host that is enabled is never left out, because an earlier patch may have caused its finding.
func (s *Service) checkFitHosts(ctx context.Context, o opening, c choice) (d control.Draft, leftOut []string, err error) {
	if d, err = s.checkChoice(ctx, o, c); err != nil {
		return d, nil, err
	}
	c.hosts = nil
	for _, row := range d.Upgrade.Members {
		name, isFirst := o.Members[row.ID].Name, slices.Contains(o.schedule.first, row.ID)
		i := slices.IndexFunc(d.Findings, func(f model.Finding) bool {
			return f.Member == name && f.Refuses() && (!isFirst || f.Name == patch.FindingEnabled)
		})
		if i < 0 {
			c.hosts = append(c.hosts, row.ID)
			continue
		}
		c.LacksFirst = c.LacksFirst || isFirst
		c.LeftOut = append(c.LeftOut, row.ID)
		leftOut = append(leftOut, name+" ("+d.Findings[i].Name+")")
	}
	if len(leftOut) == 0 || len(c.hosts) == 0 {
		return d, nil, nil
	}
	if o.maySkipSilent(d) {
		o.schedule.Options = new(*o.schedule.Options)
		o.schedule.Options.Parallel = "1" // only a host's own groups hold it up
	}
	fewer, err := s.checkChoice(ctx, o, c)
	if err != nil || preflight.Refuse(fewer.Findings) != nil {
		return d, nil, err
	}
	return fewer, leftOut, nil
}

func (s *Service) checkChoice(ctx context.Context, o opening, c choice) (control.Draft, error) {
	schedule := o.schedule.PatchSchedule
	if c.Purpose != model.PatchRegular {
		schedule.Options = withoutBake(o.Picture, schedule, c.hosts)
	}
	order, request, err := scheduledRun(schedule)
	if err != nil {
		return control.Draft{}, model.Problemf(model.Refused, "%v: set the schedule again", err)
	}
	order.Only = c.hosts
	c.Schedule = schedule.Name
	order.Scheduled = &c.ScheduledPatch
	order.Scheduled.SetAt = o.schedule.Since
	if c.Purpose != model.PatchCatchUp {
		order.Continues = o.schedule.progress.Continues
	}
	return s.check(ctx, order, request, patch.ScheduledBy(schedule.Name, o.schedule.By))
}

// withoutBake returns the schedule's options for a run of a few hosts, which only their own groups can hold up.
func withoutBake(p ledger.Picture, schedule model.PatchSchedule, hosts []string) *model.PatchOptions {
	options := *cmp.Or(schedule.Options, &model.PatchOptions{})
	options.First, options.Bake = "", ""
	options.HoldAfter, options.RequireApproval = 0, false
	options.Parallel = cmp.Or(options.Parallel, "1")
	if !slices.ContainsFunc(hosts, func(id string) bool { return p.Labels[id][options.Apart] != "" }) {
		options.Apart = ""
	}
	return &options
}
