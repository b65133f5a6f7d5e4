package patch

import (
	"io"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/report/view"
)

func init() {
	run.Register(func(u client.Upgrade) run.View {
		if u.Hosts == nil {
			return nil
		}
		return hostsView{u}
	})
}

// hostsView is the run.View of a patch, a reboot or an undo.
type hostsView struct{ run client.Upgrade }

func (v hostsView) Traits() run.Traits {
	return run.Traits{Noun: v.run.Hosts.Noun(), Title: v.run.Hosts.Title()}
}

func (hostsView) Title(r view.Run) string {
	return strings.Join(append([]string{r.Hosts.Title()}, orderFlags(*r.Hosts)...), " ")
}

func (v hostsView) WayBack() run.WayBack {
	undoFailed := v.undoEnded(model.UndoFailed)
	return run.WayBack{
		Undone: v.undoEnded(model.Undone) && !v.undoEnded("") && !undoFailed,
		Failed: undoFailed || v.run.RollBack == model.BackFailed,
	}
}

// undoEnded reports whether the undo of a failed host has this result.
func (v hostsView) undoEnded(result model.UndoResult) bool {
	return slices.ContainsFunc(v.run.Nodes, func(n client.Node) bool {
		return model.Step(n.Step) == model.StepFailed && patch.UndoResult(n.Host) == result
	})
}

func (hostsView) WritePast(w io.Writer, p run.HistoryEntry) {
	var rows []hostRow
	for _, m := range p.Members {
		rows = append(rows, hostRow{m.Name, m.Step, m.Reason, m.Host})
	}
	hostRows(w, *p.Hosts, rows, false, p.Final)
}

func (hostsView) WriteReceipt(w io.Writer, r model.Receipt) {
	var rows []hostRow
	for _, m := range r.Members {
		rows = append(rows, hostRow{name: m.Name, step: string(m.Step), work: m.Host})
	}
	hostRows(w, *r.Hosts, rows, true, r.Final)
}

func rowsOf(r view.Run) (rows []hostRow) {
	for _, n := range r.Nodes {
		rows = append(rows, hostRow{name: markFirst(n.Name, n.First), step: n.Step, work: n.Host})
	}
	return rows
}

func (hostsView) WriteMembers(w io.Writer, r view.Run) { hostTable(w, *r.Hosts, rowsOf(r), false) }

func (hostsView) WriteChanges(w io.Writer, r view.Run) {
	rows := rowsOf(r)
	hasPackages := func(row hostRow) bool { return row.work != nil && len(row.work.Packages) > 0 }
	if !slices.ContainsFunc(rows, hasPackages) {
		return
	}
	if changed := changedHosts(rows); table.Wide(w) || len(changed) > 0 {
		table.Row(w, "")
	}
	hostChanges(w, *r.Hosts, rows)
	if table.Wide(w) {
		undoNotes(w, changedHosts(rows), "")
	}
}

// orderFlags returns the flags that a patch, an undo or a reboot has beside the options of every run.
func orderFlags(order model.HostRun) (flags []string) {
	for flag, set := range map[string]bool{
		"--if-needed":      !order.Patch && order.Reboot == model.RebootIfNeeded,
		"--no-reboot":      order.Reboot == model.RebootNever,
		"--restart-others": order.RestartOthers,
		"--security":       order.Security,
	} {
		if set {
			flags = append(flags, flag)
		}
	}
	if n := len(order.Packages); n > patch.Few {
		flags = append(flags, "--only ("+model.Counted(n, "package")+")")
	} else if n > 0 {
		flags = append(flags, "--only "+strings.Join(order.Packages, ","))
	}
	slices.Sort(flags)
	return flags
}

// stepWord names a host's step, and tells an undone turn from other failures.
func stepWord(n client.Node) string {
	if model.Step(n.Step) == model.StepFailed && patch.UndoResult(n.Host) == model.Undone {
		return "failed and undone"
	}
	return kind.StepWord(n.Step, n.Host)
}

// ownReboot returns the row of the host that this command runs on, if the run is going to reboot it.
func ownReboot(u client.Upgrade) (row client.Node, found bool) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || u.Over() { // a system without that file is no host
		return row, false
	}
	ahead := []model.Step{model.StepWaiting, model.StepClaimed, model.StepDraining, model.StepLeaving}
	for _, n := range u.Nodes {
		if n.Host != nil && n.Host.Reboot && n.Host.Before.ID == strings.TrimSpace(string(boot)) && slices.Contains(ahead, model.Step(n.Step)) {
			return n, true
		}
	}
	return row, false
}

// Live announces the reboot of this command's host, which may close the terminal before the command can say anything.
func (v hostsView) Live() run.Live {
	u := v.run
	words := run.Wording{Title: u.Hosts.Title(), Member: "HOST", Step: map[string]string{}, Work: map[string]string{}}
	for _, n := range u.Nodes {
		if n.Host != nil {
			words.Step[n.Name] = stepWord(n)
			words.Work[n.Name] = patch.Describe(*n.Host)
		}
	}
	now := run.Live{Wording: words}
	if own, found := ownReboot(u); found {
		now.Note = own.Name + " is this host, so its reboot ends this command; afterwards: " + run.CommandFor(u, "status") + " --follow"
		if model.Step(own.Step) != model.StepWaiting {
			now.Interruption = "this host, " + own.Name + ", reboots in its turn"
		}
	}
	return now
}
