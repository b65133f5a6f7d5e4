package patch

import (
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// This file finds the waits of the schedules.

// wait returns a wait of the schedule itself.
func (s scheduleFacts) wait(cause model.WaitCause, since, why string) wait {
	return wait{PatchWait: model.PatchWait{Cause: cause, Since: since, Why: why}, key: "schedule/" + s.Name,
		names: []string{strings.TrimSpace("the schedule " + s.Name)}, schedules: []scheduleFacts{s}}
}

// nextSteps finds the waits that end by themselves.
func nextSteps(f facts) (all []wait) {
	for _, up := range hostRuns(f.Picture) {
		if up.Status() == "working" {
			all = append(all, f.nextOfRun(up))
		}
	}
	running := len(all) > 0
	for _, s := range f.schedules {
		if s.Waits == "" {
			w := s.wait("opening", "", "")
			w.Until = s.Next
			if s.attempt.Wait != nil && s.attempt.Wait.Cause != model.WaitEarlierRun {
				w.Cause, w.Why = "retry", s.attempt.Refusal
			}
			all = append(all, w)
		} else if !running {
			all = append(all, s.wait(model.WaitEarlierRun, "", s.Waits))
		}
	}
	return all
}

// inSecondWindow lets a refusal outlast one retry.
var inSecondWindow = patience{"in a second window", func(f facts, w wait) bool {
	last := w.schedules[0].attempt
	return last.Missed != "" && (last.Refusal == "" || f.age(last.At) >= 2*refusalPause)
}}

// refusedSchedules finds the schedules whose last patch has not passed its checks. A patch that is in their way has its own wait.
func refusedSchedules(f facts) (all []wait) {
	for _, s := range f.schedules {
		last, started := s.attempt, f.ByID(s.attempt.Upgrade)
		if s.earlier != nil || undoneSince(f.Picture, last) {
			continue
		}
		if last.Refusal == "" && couldNotBegin(started) && patch.Purpose(started) == model.PatchRegular {
			all = append(all, s.wait(model.WaitRefused, last.At, started.Final))
		}
		if last.Wait == nil || last.Wait.Cause == model.WaitEarlierRun {
			continue
		}
		all = append(all, s.wait(model.WaitRefused, last.At, last.Refusal))
		for _, name := range last.Wait.Hosts {
			m, _ := f.Named(name)
			patch, found := f.received[m.ID].LastUndoable()
			_, isOut := f.Estate().Of(m.ID)
			if !found || patch.PassedBake != "" || isOut || f.troubles.DownSince(m.ID) != "" {
				continue
			}
			if f.turnBetween(m.ID, patch.Patch, patch.At, last.At) {
				continue
			}
			for _, in := range m.Services {
				if !in.Healthy {
					w := f.newWait(model.WaitIllFirst, "first/"+s.Name, patch.Run, last.At, "", m.ID)
					w.names = []string{in.Service}
					all = append(all, w)
				}
			}
		}
	}
	return all
}

// couldNotBegin reports whether a run has failed before any turn, and not in its bake, which says nothing about the next patch.
func couldNotBegin(up *model.Upgrade) bool {
	inBake := func(row model.Progress) bool {
		return row.Host != nil && row.Host.Blame != nil && row.Host.Blame.InBake
	}
	return patch.Retriable(up) && (up.Bake == nil || up.Bake.Over) && !slices.ContainsFunc(up.Members, inBake)
}

// runsOn reports whether a first host still has a withheld version.
func (f facts) runsOn(name string, w model.Withheld) bool {
	p, installed := f.first[name].Packages[w.Package]
	return installed && p.Version == w.Version
}

// doubt says why the only suspect of a failure may be a good update, or returns "".
func (f facts) doubt(suspect model.Withheld) string {
	isFellow := func(w model.Withheld) bool { return (w.Blamed || w.Downgraded) && w.At == suspect.At } // such an entry keeps its time
	if slices.ContainsFunc(f.withheld, isFellow) {
		return "a person has withheld or downgraded another"
	}
	recovered := func(in patch.Installation) bool {
		return in.FailedBake != "" && in.PassedBake != "" && patch.Withholds(suspect.PackageVersion, in.Packages, in.Sources)
	}
	for _, id := range slices.Sorted(maps.Keys(f.received)) {
		if name := f.Members[id].Name; f.runsOn(name, suspect) && slices.ContainsFunc(f.received[id], recovered) {
			return name + " has since passed a bake with it"
		}
	}
	return ""
}

// unpartedSuspects finds the failures that withhold several updates among which no schedule will search, as long as one of them is
// pending. The suspects are only a guess until the failed host is healthy again.
func unpartedSuspects(f facts) (all []wait) {
	byRun := map[string][]model.Withheld{}
	for _, entry := range f.suspects {
		byRun[entry.Run] = append(byRun[entry.Run], entry)
	}
	isPending := func(entry model.Withheld) bool {
		return patch.Withholds(entry.PackageVersion, f.pending, nil)
	}
	for _, run := range slices.Sorted(maps.Keys(byRun)) {
		w := f.newWait("suspects", "suspects/"+run, run, byRun[run][0].At, "")
		for _, entry := range byRun[run] {
			w.names = append(w.names, entry.Package)
		}
		booted := len(those(w.names, system.IsBooted)) // one kernel has several packages
		if booted > 0 {
			w.Cause = "suspect-kernel"
		}
		unparted := len(w.names) > max(1, booted)
		if why := f.doubt(byRun[run][0]); !unparted && why != "" {
			unparted = true
			w.Cause, w.Why = "suspect-left", why
			w.version = byRun[run][0].String()
		}
		up := f.ByID(run)
		settled := up == nil || up.Completed || patch.Kind.Harmless(up)
		if settled && unparted && slices.ContainsFunc(byRun[run], isPending) {
			all = append(all, w)
		}
	}
	return all
}
