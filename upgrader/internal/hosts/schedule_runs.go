package hosts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/label"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/newrun"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// This file chooses the next run of a schedule: the catch-up of hosts that have missed proven versions, a search among the
// suspects of a failure, or the regular patch.

// opening holds the records from which a schedule chooses in one opening of its window.
type opening struct {
	ledger.Picture
	fsm.Opening
	schedule      model.PatchScheduleStatus
	progress      fsm.ScheduleProgress
	suspects      map[string][]model.Withheld // by the first host that is to try them
	first, others []string                    // the IDs of the schedule's hosts
	behind        []string                    // those that a catch-up is to take
}

// lookAtOpening reads the records, and reports whether the schedule may start a run now.
func (s *Service) lookAtOpening(status model.PatchScheduleStatus, w window.Window, now time.Time) (o opening, due bool, err error) {
	if o.Picture, err = s.look(); err != nil {
		return o, false, err
	}
	o.progress, err = s.progressOf(status.Name) // after the runs, so that it has the results of those that have ended
	if err != nil || nextAttempt(o.Picture, status, o.progress, w, now).After(now) {
		return o, false, err
	}
	o.schedule = status
	o.Opening = o.progress.In(stamp(w.Until(now)))
	o.first, o.others = hostsOf(o.Picture, status.PatchSchedule)
	if !o.CaughtUp {
		if o.behind, err = s.hostsBehind(o, now); err != nil {
			return o, false, err
		}
	}
	if o.Cluster.Level >= fsm.IdentityLevel {
		o.suspects, err = s.suspectsByHost(o.Members, o.first, now)
	}
	return o, true, err
}

func hostsOf(p ledger.Picture, schedule model.PatchSchedule) (first, others []string) {
	return label.Scheduled(schedule, p.Members, p.Labels)
}

// choice is a run that a schedule could start.
type choice struct {
	model.ScheduledPatch
	hosts []string // nil for all of the schedule's
}

func (o opening) regular() []choice {
	return []choice{{ScheduledPatch: model.ScheduledPatch{Purpose: model.PatchRegular}}}
}

// startFirstOf starts the first run that is not refused. Otherwise it returns the last refusal.
func (s *Service) startFirstOf(ctx context.Context, o opening, choices []choice) (err error) {
	for _, c := range choices {
		if err = s.startScheduled(ctx, o, c); !isRefusal(err) {
			break
		}
	}
	return err
}

func (s *Service) startScheduled(ctx context.Context, o opening, c choice) error {
	var leftOut []string
	check := func() (d newrun.Draft, err error) {
		d, leftOut, err = s.checkFitHosts(ctx, o, c)
		return d, err
	}
	_, err := newrun.Start(check, func(d newrun.Draft) error {
		command := d.HostsStart()
		command.Schedule, command.Closes = o.schedule.Name, o.Closes
		command.Missed = o.missed()
		if len(leftOut) > 0 {
			command.Note += "; left out until they are ready: " + natural.List(leftOut, hostrun.Few)
		}
		return s.ledger().Propose(ctx, fsm.OpHostsStart, command)
	})
	return err
}

// checkFitHosts checks a run, if need be without the hosts that would refuse it, which it then describes. They still count against
// their groups. A first host that is enabled is never left out, because an earlier patch may have caused its finding.
func (s *Service) checkFitHosts(ctx context.Context, o opening, c choice) (d newrun.Draft, leftOut []string, err error) {
	if d, err = s.checkChoice(ctx, o, c); err != nil || o.Cluster.Level < fsm.IdentityLevel {
		return d, nil, err
	}
	c.hosts = nil
	for _, row := range d.Upgrade.Members {
		name, isFirst := o.Members[row.ID].Name, slices.Contains(o.first, row.ID)
		i := slices.IndexFunc(d.Findings, func(f model.Finding) bool {
			return f.Member == name && f.Refuses() && (!isFirst || f.Name == hostrun.FindingEnabled)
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
		o.schedule.Options = new(*cmp.Or(o.schedule.Options, &model.PatchOptions{}))
		o.schedule.Options.Parallel = "1" // only a host's own groups hold it up
	}
	fewer, err := s.checkChoice(ctx, o, c)
	if err != nil || preflight.Refuse(fewer.Findings) != nil {
		return d, nil, err
	}
	return fewer, leftOut, nil
}

func (s *Service) checkChoice(ctx context.Context, o opening, c choice) (newrun.Draft, error) {
	schedule := o.schedule.PatchSchedule
	if c.Purpose != model.PatchRegular {
		schedule.Options = withoutBake(o.Picture, schedule, c.hosts)
	}
	order, request, err := scheduledRun(schedule)
	if err != nil {
		return newrun.Draft{}, model.Problemf(model.Refused, "%v: set the schedule again", err)
	}
	order.Only = c.hosts
	if o.Cluster.Level >= fsm.IdentityLevel {
		c.Schedule = schedule.Name
		order.Scheduled = &c.ScheduledPatch
	}
	if o.Cluster.Level >= fsm.ServingLevel {
		order.Scheduled.SetAt = o.schedule.Since
	}
	if c.Purpose != model.PatchCatchUp {
		order.Continues = o.progress.Continues
	}
	return s.check(ctx, order, request, hostrun.ScheduledBy(schedule.Name, o.schedule.By))
}

// withoutBake returns the schedule's options for a run of a few hosts, which only their own groups can hold up.
func withoutBake(p ledger.Picture, schedule model.PatchSchedule, hosts []string) *model.PatchOptions {
	options := *cmp.Or(schedule.Options, &model.PatchOptions{})
	options.First, options.Bake = "", ""
	options.HoldAfter = 0
	options.Parallel = cmp.Or(options.Parallel, "1")
	if !slices.ContainsFunc(hosts, func(id string) bool { return p.Labels[id][options.Apart] != "" }) {
		options.Apart = ""
	}
	return &options
}
