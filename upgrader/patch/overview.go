package patch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Patching says from the records whether the hosts are patched, what comes next, and whether a person is needed. Every
// place that shows these answers takes its words from here.
func (s *Service) Patching(now time.Time) (model.Patching, error) {
	f, err := s.readFacts(now)
	if err != nil {
		return model.Patching{}, err
	}
	o := f.patching()
	o.Confirm = f.callStates(o.Calls)
	return o, nil
}

// Calls returns the reasons why patching needs a person, the most urgent first.
func (s *Service) Calls(now time.Time) ([]model.OperatorCall, error) {
	f, err := s.readFacts(now)
	if err != nil {
		return nil, err
	}
	return f.patching().Calls, nil
}

func (f facts) patching() model.Patching {
	o := f.sortHosts()
	o.Summary = f.summary(o)
	o.Windows = f.windows()
	o.Calls = []model.OperatorCall{}
	for _, w := range f.waits() {
		if w.needsPerson {
			o.Calls = append(o.Calls, f.call(w, o))
			continue
		}
		o.Waits = append(o.Waits, w.PatchWait)
		earliest := o.Next == "" || w.Until < o.NextAt // a step without a set time comes first
		if w.row.after.due == nil && earliest {
			o.Next, o.NextAt = f.fill(w.row.text, w), w.Until
			o.NextRun = ""
			if w.Why != "" {
				o.NextRun = w.Run
			}
		}
	}
	o.Next = cmp.Or(o.Next, "nothing: there is no schedule; `theseus host schedule` sets one")
	return o
}

func (f facts) sortHosts() (o model.Patching) {
	o.NotEnabled = f.notEnabled
	for _, h := range f.hosts {
		switch {
		case h.Updates > 0 || h.OldCode || f.hasWithheld(h):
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

func (f facts) summary(o model.Patching) string {
	parts := []string{fmt.Sprintf("%d of %s up to date", len(o.Current), model.Counted(len(f.Members), "host"))}
	add := func(what string, names []string) {
		if len(names) > 0 {
			parts = append(parts, what+" "+natural.List(names, patch.Few))
		}
	}
	add("updates are missing on", f.hostsThat(func(h coveredHost) bool { return h.Updates > 0 }))
	add("old code runs on", f.hostsThat(func(h coveredHost) bool { return h.Updates == 0 && h.OldCode }))
	add("a withheld version is installed on", f.hostsThat(f.hasWithheld))
	for _, u := range those(f.updates, isUnavailable) {
		add("the proven "+u.Source+" "+u.Version+" is no longer available to", u.Hosts)
	}
	add("unknown (`theseus host list` says why):", o.Unknown)
	add("not enabled:", o.NotEnabled)
	add("no first host has the platform", f.untriedPlatforms())
	if len(o.Scheduled) > 0 {
		add("in no schedule:", f.hostsThat(func(h coveredHost) bool { return len(h.schedules) == 0 }))
	}
	for _, w := range blackoutWaits(f) {
		add("in a blackout until "+w.Until+":", w.Hosts)
	}
	if len(f.withheld) > 0 {
		parts = append(parts, model.Counted(len(f.withheld), "version")+" withheld")
	}
	if o.SecuritySince != "" {
		parts = append(parts, securityAge(o, f.now))
	}
	return strings.Join(parts, "; ")
}

func securityAge(o model.Patching, now time.Time) string {
	const text = "the oldest security update has waited "
	switch hours := int(now.Sub(timetext.Stored(o.SecuritySince)).Hours()); {
	case hours < 1:
		return text + "less than an hour"
	case hours < 48:
		return text + model.Counted(hours, "hour")
	default:
		return text + model.Counted(hours/24, "day")
	}
}

// hasWithheld reports whether a host has a version installed that is still withheld.
func (f facts) hasWithheld(h coveredHost) bool {
	return slices.ContainsFunc(f.withheld, func(w model.Withheld) bool { return slices.Contains(h.Withheld, w.String()) })
}

func (f facts) hostsThat(is func(coveredHost) bool) (names []string) {
	for _, h := range those(f.hosts, is) {
		names = append(names, h.name)
	}
	return names
}
