package hosts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// Patching says from the records whether the hosts are patched, what comes next, and whether a person is needed. Every
// place that shows these answers takes its words from here.
func (s *Service) Patching(now time.Time) (o model.Patching, err error) {
	c, err := fsm.Read(s.Records, readCoverage)
	if err != nil {
		return o, err
	}
	schedules, err := s.Schedules()
	if err != nil {
		return o, err
	}
	calls, err := s.Calls(now)
	if err != nil {
		return o, err
	}
	o = c.sortHosts()
	o.Summary = c.summary(o, now)
	o.Next, o.NextAt = nextStep(c.Picture, schedules, now)
	o.Calls = []model.OperatorCall{}
	for _, call := range calls {
		verb := "Run"
		if call.On != "" {
			verb = "On " + call.On + ", run"
		}
		call.Text = fmt.Sprintf("%s; %s. %s `%s`", call.Cause, securityAge(o, now), verb, call.Command)
		o.Calls = append(o.Calls, call)
	}
	return o, nil
}

func (c coverage) sortHosts() (o model.Patching) {
	o.NotEnabled = c.notEnabled
	for _, h := range c.hosts {
		switch {
		case h.Updates > 0 || h.OldCode || c.hasWithheld(h):
			o.Behind = append(o.Behind, h.name)
		case h.Unknown || h.downSince != "":
			o.Unknown = append(o.Unknown, h.name)
		default:
			o.Current = append(o.Current, h.name)
		}
		if len(h.schedules) > 0 {
			o.Scheduled = append(o.Scheduled, h.name)
		}
		for _, u := range h.Security {
			o.SecuritySince = min(cmp.Or(o.SecuritySince, u.FirstSeen), u.FirstSeen)
		}
	}
	return o
}

func (c coverage) summary(o model.Patching, now time.Time) string {
	if c.Cluster.Level < fsm.IdentityLevel {
		return "unknown until the upgrade of Theseus is completed: see `theseus host list`"
	}
	parts := []string{fmt.Sprintf("%d of %s up to date", len(o.Current), model.Counted(len(c.Members), "host"))}
	add := func(what string, names []string) {
		if len(names) > 0 {
			parts = append(parts, what+" "+natural.List(names, hostrun.Few))
		}
	}
	add("updates wait on", hostNames(c.where(func(h coveredHost) bool { return h.Updates > 0 })))
	add("old code runs on", hostNames(c.where(func(h coveredHost) bool { return h.Updates == 0 && h.OldCode })))
	add("a withheld version is installed on", hostNames(c.where(c.hasWithheld)))
	add("unknown (`theseus host list` says why):", o.Unknown)
	add("not enabled:", o.NotEnabled)
	if len(o.Scheduled) > 0 {
		add("in no schedule:", hostNames(c.where(func(h coveredHost) bool { return len(h.schedules) == 0 })))
	}
	if len(c.withheld) > 0 {
		parts = append(parts, model.Counted(len(c.withheld), "version")+" withheld")
	}
	if o.SecuritySince != "" {
		parts = append(parts, securityAge(o, now))
	}
	return strings.Join(parts, "; ")
}

func securityAge(o model.Patching, now time.Time) string {
	const text = "the oldest security update has waited "
	switch hours := int(now.Sub(timetext.Stored(o.SecuritySince)).Hours()); {
	case o.SecuritySince == "":
		return "no security update is known to wait"
	case hours < 1:
		return text + "less than an hour"
	case hours < 48:
		return text + model.Counted(hours, "hour")
	default:
		return text + model.Counted(hours/24, "day")
	}
}

// nextStep describes the earliest step of an open patch or of a schedule. One without a set time comes first.
func nextStep(p ledger.Picture, schedules []model.PatchScheduleStatus, now time.Time) (text, at string) {
	type step struct{ text, at string }
	var steps []step
	for _, up := range p.Runs() {
		if hostrun.Is(up) && up.Status() == "working" {
			text, at := nextOfRun(p.For(up), now)
			steps = append(steps, step{up.Archive.Hosts.Noun() + " " + target.Short(up.ID) + " " + text, at})
		}
	}
	running := len(steps) > 0
	for _, s := range schedules {
		name := strings.TrimSpace("the schedule " + s.Name)
		if s.Waits == "" {
			steps = append(steps, step{name + " starts a patch at " + s.Next, s.Next})
		} else if !running {
			steps = append(steps, step{name + " waits: " + s.Waits, ""})
		}
	}
	if len(steps) == 0 {
		return "nothing: there is no schedule; `theseus host schedule` sets one", ""
	}
	first := slices.MinFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	return first.text, first.at
}

func nextOfRun(p ledger.Picture, now time.Time) (text, at string) {
	up := p.Upgrade
	due, verb := now, "goes on at "
	clockStands := up.Bake != nil && up.Bake.Wait != nil
	if dispatch.Baking(up) && up.Bake != nil {
		verb = "bakes, and reaches the other hosts at "
		if ends := timetext.Stored(up.Bake.At).Add(dispatch.BakeTime(up.Options) - up.Bake.Passed); ends.After(now) {
			due = ends
		}
	}
	if w, err := window.Parse(up.Options.Window); err == nil {
		due = w.Next(due)
	}
	if up.Paused != nil || up.Turn != nil || clockStands || !due.After(now) {
		return "waits for " + report.Waiting(p).What, ""
	}
	return verb + stamp(due), stamp(due)
}
