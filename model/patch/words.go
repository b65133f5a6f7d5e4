package patch

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// Describe says in a few words what a host has to do, or has done.
func Describe(w model.HostWork) string {
	if w.LeftBehind {
		return "cannot be patched"
	}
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

// Finished describes a finished run, with the hosts grouped by their results. A host with pending updates or
// old code is never called patched.
func (answers) Finished(up *model.Upgrade, members map[string]model.Member, _ []string) string {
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
			add(result(*up.Archive.Hosts, up.Options, *row.Host), row.ID)
		}
	}
	for _, id := range up.Options.Exclude {
		add("left out", id)
	}
	if scheduled := up.Archive.Hosts.Scheduled; scheduled != nil {
		for _, id := range scheduled.LeftOut {
			add("left out, not ready", id)
		}
	}
	for i, result := range order {
		order[i] = natural.List(natural.Sorted(hosts[result]), 10) + ": " + result
	}
	return strings.Join(order, "; ")
}

func result(run model.HostRun, o model.Options, w model.HostWork) string {
	var parts []string
	switch {
	case run.Undo:
		parts = append(parts, undoSummary(w))
	case len(w.Packages) > 0 && len(w.LeftOut) > 0:
		parts = append(parts, "patched in part")
	case len(w.Packages) > 0 && len(run.Packages) > 0:
		parts = append(parts, "selected updates installed")
	case len(run.Packages) > 0 && len(w.LeftOut) == 0:
		parts = append(parts, "no updates of "+natural.List(run.Packages, 5))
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
	if len(w.Withheld) > 0 {
		parts = append(parts, "withheld: "+natural.List(w.Withheld, 5))
	}
	isWithheld := func(u model.JudgedUpdate) bool { return u.State == model.UpdateWithheld }
	if others := lists.Without(w.NotAdmitted, isWithheld); len(others) > 0 {
		parts = append(parts, "not installed: "+NotAdmitted(others))
	}
	if w.NeedsReboot != "" {
		parts = append(parts, w.NeedsReboot)
	}
	if len(w.Stale) > 0 {
		parts = append(parts, "old code still runs in "+natural.List(w.Stale, 5)+" ("+StaleRemedy(run, o.Beside() || len(o.Exclude) > 0)+")")
	}
	if len(w.Warnings) > 0 {
		parts = append(parts, "warning: "+natural.List(w.Warnings, 3))
	}
	return strings.Join(parts, ", ")
}

// StaleRemedy says how to end old code. It names a command only if that would change no other packages and no other hosts
// than the run has. selects reports whether the run's options leave hosts out.
func StaleRemedy(run model.HostRun, selects bool) string {
	someUpdates := run.UndoOf != "" || len(run.Packages) > 0 || run.Security || run.Offline
	someHosts := selects || len(run.Only) > 0
	switch {
	case run.RestartOthers, run.Scheduled != nil, someUpdates, someHosts:
		return "a reboot ends that"
	case run.Undo:
		return "`theseus host undo --restart-others` ends that"
	}
	return "`theseus host patch --restart-others` ends that"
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

func (k answers) Step(up *model.Upgrade, row model.Progress, u spec.Unit) string {
	switch w := row.Host; {
	case w == nil, row.Step == model.StepWaiting:
	case w.Stage == model.HostUndoing:
		return "undoes its failed turn"
	case row.Step != model.StepLeaving:
	case w.Stage == model.HostInstalling:
		return "installs " + model.Counted(len(w.Packages), "package")
	case w.Stage == model.HostAwaitingStop:
		return "has installed " + model.Counted(len(w.Packages), "package") + ", and waits until it may stop its services"
	case w.Stage == model.HostRebooting:
		return "reboots"
	case w.Stage == model.HostRestarting:
		return "restarts " + restarts(*w)
	}
	return k.Basic.Step(up, row, u)
}

func (k answers) Turn(up *model.Upgrade, row model.Progress, host string) string {
	switch {
	case spec.Undoing(row):
		return host + " to undo its failed turn"
	case row.Step == model.StepLeaving:
		return host + ", which " + k.Step(up, row, spec.Unit{})
	}
	return k.Basic.Turn(up, row, host)
}

func (answers) AddToReceipt(up *model.Upgrade, r *model.Receipt) {
	r.Hosts = up.Archive.Hosts
	r.Untried = Untried(up.Options, up.Members)
	if up.Bake != nil {
		r.Superseded = up.Bake.Superseded
	}
}
