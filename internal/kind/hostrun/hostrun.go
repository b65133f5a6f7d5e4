// Package hostrun defines the kind of run that patches or reboots the hosts.
package hostrun

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Kind is a patch or a reboot.
var Kind = spec.Kind{
	ID: "hosts", Level: 8,
	Traits: spec.Traits{AnyProcessResumes: true, TakesHost: true},
	Unit: func(_ *model.Upgrade, row model.Progress, _ model.Member) spec.Unit {
		return spec.Unit{Arrived: row.Step == model.StepDone || row.Step == model.StepSkipped}
	},
	Words: spec.Words{
		Name:     name,
		Subject:  func(a model.Archive, _, _ string) string { return name(a) },
		Change:   func(a model.Archive, _, _, _ string) string { return name(a) },
		Finished: finished,
		Checked: func(up *model.Upgrade, members map[string]model.Member) string {
			untried := UntriedText(Untried(up.Options, up.Members), Few)
			return strings.Trim(Differences(up.Members, members)+"; "+untried, "; ")
		},
		Completed: func(a model.Archive, _ string) string { return name(a) },
		Step:      step, Turn: turn,
		NextTurn:     func(*model.Upgrade) string { return "every host to be healthy before the next one takes its turn" },
		Verification: func(_, limit string) string { return "a last health check on every host" + limit },
		Check:        "the checks and downloads", Checks: "all checks",
		Start: func(a model.Archive) string {
			return "the hosts that are not done are checked again, and " + name(a) + " continues"
		},
		Complete:        func(a model.Archive) string { return name(a) + " ends" },
		NoRollback:      "a patch or a reboot cannot be undone as a whole; a host that was enabled with --undo takes its own failed turn back",
		AfterCompletion: "`theseus run receipt` names the old versions, and `theseus host undo` reinstalls those that the hosts have kept",
	},
}

func name(a model.Archive) string { return "the " + a.Hosts.Title() }

// Describe says in a few words what a host has to do, or has done.
func Describe(w model.HostWork) string {
	var parts []string
	if len(w.Packages) > 0 {
		parts = append(parts, model.Counted(len(w.Packages), "package"))
	}
	if w.Reboot {
		parts = append(parts, "reboot")
	} else if restarts(w) != "" {
		parts = append(parts, "restart of "+restarts(w))
	}
	return cmp.Or(strings.Join(parts, ", "), "nothing to do")
}

func restarts(w model.HostWork) string {
	return natural.List(slices.Concat(w.Restart, w.Others), len(w.Restart)+5)
}

// finished describes a finished run, with the hosts grouped by their results. A host with pending updates or
// old code is never called patched.
func finished(up *model.Upgrade, members map[string]model.Member, _ []string) string {
	hosts := map[string][]string{} // by result
	var order []string
	add := func(result, id string) {
		if hosts[result] == nil {
			order = append(order, result)
		}
		hosts[result] = append(hosts[result], cmp.Or(members[id].Name, id))
	}
	for _, row := range up.Members {
		if row.Host != nil {
			add(result(*up.Archive.Hosts, *row.Host), row.ID)
		}
	}
	for _, id := range up.Options.Exclude {
		add("left out", id)
	}
	for i, result := range order {
		order[i] = natural.List(natural.Sorted(hosts[result]), 10) + ": " + result
	}
	return strings.Join(order, "; ")
}

func result(run model.HostRun, w model.HostWork) string {
	var parts []string
	switch {
	case run.Undo:
		parts = append(parts, undoSummary(w))
	case len(w.Packages) > 0 && len(w.LeftOut) > 0:
		parts = append(parts, "patched in part")
	case len(w.Packages) > 0 && run.Security:
		parts = append(parts, "security updates installed")
	case len(w.Packages) > 0 && len(w.Stale) > 0:
		parts = append(parts, "updates installed")
	case len(w.Packages) > 0:
		parts = append(parts, "patched")
	case run.Security && len(w.LeftOut) == 0:
		parts = append(parts, "no security updates")
	case run.Patch && len(w.LeftOut) == 0:
		parts = append(parts, "no updates")
	}
	switch {
	case w.Reboot:
		parts = append(parts, "rebooted")
	case restarts(w) != "":
		parts = append(parts, "restarted "+restarts(w))
	case !run.Patch:
		parts = append(parts, "not rebooted")
	}
	if len(w.LeftOut) > 0 && run.Security {
		parts = append(parts, "security updates of "+natural.List(w.LeftOut, 5)+" were left out")
	} else if len(w.LeftOut) > 0 && !run.Undo {
		parts = append(parts, "updates of "+natural.List(w.LeftOut, 5)+" were left out")
	}
	if w.NeedsReboot != "" {
		parts = append(parts, w.NeedsReboot)
	}
	if len(w.Stale) > 0 {
		parts = append(parts, "old code still runs in "+natural.List(w.Stale, 5)+" ("+staleRemedy(run)+")")
	}
	if len(w.Warnings) > 0 {
		parts = append(parts, "warning: "+natural.List(w.Warnings, 3))
	}
	return strings.Join(parts, ", ")
}

func staleRemedy(run model.HostRun) string {
	if run.Undo && !run.RestartOthers {
		return "`theseus host undo --restart-others` ends that"
	}
	if run.RestartOthers {
		return "a reboot ends that"
	}
	return "`theseus host patch --restart-others` ends that"
}

// Differences names the packages that would be installed in different versions on different hosts, or returns
// "".
func Differences(rows []model.Progress, members map[string]model.Member) string {
	hosts := map[string]map[string]string{} // the first host found, by package and version
	for _, row := range rows {
		for _, p := range cmp.Or(row.Host, &model.HostWork{}).Packages {
			if hosts[p.Name] == nil {
				hosts[p.Name] = map[string]string{}
			}
			hosts[p.Name][p.To] = cmp.Or(hosts[p.Name][p.To], members[row.ID].Name)
		}
	}
	var found []string
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		var versions []string
		for _, version := range slices.Sorted(maps.Keys(hosts[name])) {
			versions = append(versions, version+" on "+hosts[name][version])
		}
		if len(versions) > 1 {
			found = append(found, name+" ("+strings.Join(versions, ", ")+")")
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "the hosts get different versions of " + natural.List(found, Few)
}

// Few is the number of packages that a sentence names. The record of the run has all.
const Few = 3

// NamedOrCounted joins a few items, and gives only the number of more: the first of 90 packages say nothing about the rest.
func NamedOrCounted(items []string) string {
	if len(items) > Few {
		return strconv.Itoa(len(items))
	}
	return strings.Join(items, ", ")
}

func step(_ *model.Upgrade, row model.Progress, _ spec.Unit) string {
	w := cmp.Or(row.Host, &model.HostWork{})
	switch {
	case row.Step == model.StepWaiting:
		return "checks whether its services can spare it"
	case Undoing(row):
		return "undoes its failed turn"
	case row.Step == model.StepDraining:
		return "drains and hands over"
	case row.Step == model.StepProbation:
		return "is on probation"
	case row.Step != model.StepLeaving:
		return "has claimed its turn"
	case w.Stage == model.HostInstalling:
		return "installs " + model.Counted(len(w.Packages), "package")
	case w.Stage == model.HostRebooting:
		return "reboots"
	case w.Stage == model.HostRestarting:
		return "restarts " + restarts(*w)
	}
	return "is out of service"
}

func turn(up *model.Upgrade, row model.Progress, host string) string {
	if Undoing(row) {
		return host + " to undo its failed turn"
	}
	switch row.Step {
	case model.StepProbation:
		return fmt.Sprintf("%s to stay healthy for %s", host, timetext.Span(up.Options.Probation))
	case model.StepLeaving:
		return host + ", which " + step(up, row, spec.Unit{})
	case model.StepDraining:
		return host + " to be drained, and to hand over what it leads"
	}
	return host + " to be ready for its turn"
}
