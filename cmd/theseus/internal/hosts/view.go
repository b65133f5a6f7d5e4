package hosts

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
	"github.com/theseusd/theseus/cmd/theseus/live"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

func init() {
	runs.Register(func(u client.Upgrade) runs.View {
		if u.Hosts == nil {
			return nil
		}
		return view{u}
	})
}

// view is the runs.View of a patch, a reboot or an undo.
type view struct{ run client.Upgrade }

func (v view) Traits() runs.Traits {
	settled := v.run.Status == "failed" && v.undone() && !v.inTurn()
	return runs.Traits{Noun: v.run.Hosts.Noun(), Title: v.run.Hosts.Title(), Settled: settled}
}

func (view) WritePast(w io.Writer, p runs.HistoryEntry) {
	var rows []hostRow
	for _, m := range p.Members {
		rows = append(rows, hostRow{m.Name, m.Step, m.Reason, m.Host})
	}
	hostRows(w, *p.Hosts, rows, false, p.Final)
}

func (view) WriteReceipt(w io.Writer, r model.Receipt) {
	var rows []hostRow
	for _, m := range r.Members {
		rows = append(rows, hostRow{name: m.Name, step: string(m.Step), work: m.Host})
	}
	hostRows(w, *r.Hosts, rows, true, r.Final)
}

func (v view) WriteStatus(w io.Writer) {
	u := v.run
	said := hostRunSummary(w, u)
	table.Row(w, "")
	var rows []hostRow
	for _, n := range u.Nodes {
		rows = append(rows, hostRow{markFirst(n.Name, n.First), n.Step, cmp.Or(n.Waits, n.Reason), n.Host})
	}
	hostRows(w, *u.Hosts, rows, false, said)
}

func (v view) WriteWhy(w io.Writer) {
	u := v.run
	said := hostRunSummary(w, u)
	if u.Over() {
		return
	}
	var held []hostRow
	for _, n := range u.Nodes {
		held = append(held, hostRow{name: n.Name, reason: n.Waits})
	}
	hostNotes(w, "held up", held, func(h hostRow) []string { return unsaid(said, h.reason) })
	var last []string
	for _, line := range u.Transcript[max(0, len(u.Transcript)-runs.LinesOfWhy):] {
		last = append(last, withoutCauses(line, causesOf(u)))
	}
	table.Brief(w, "last", last...)
}

// hostRunSummary writes the state of a run, its cause and the operator's choices. It returns the text of the cause.
func hostRunSummary(w io.Writer, u client.Upgrade) (said string) {
	table.Page(w)
	wait := cmp.Or(u.WaitingFor, &client.WaitingFor{})
	table.Row(w, "status", client.Standing(u.Status, u.Outcome, u.AskedBy))
	table.Brief(w, "blocked by", wait.Why)
	causes := failedTurns(u)
	if u.Outcome == model.OutcomeFailed {
		causes = slices.Insert(causes, 0, u.FinalState)
	} else {
		table.Brief(w, "ended", u.FinalState)
	}
	table.Brief(w, "cause", table.First(w, causes, 1)...)
	flags := append(orderFlags(*u.Hosts), runs.OptionFlags(u)...)
	table.Brief(w, "run", u.Hosts.Title()+" "+strings.Join(flags, " "))
	table.Optional(w, "id", runs.ShownID(w, u.ID))
	table.Brief(w, "hosts", hostCounts(u))
	if u.Outcome != model.OutcomeFailed {
		table.Optional(w, "outcome", runs.Outcome(u.Outcome, u.AskedBy))
	}
	table.Optional(w, "expected end", u.ExpectedEnd)
	if !(view{u}).Traits().Settled {
		table.Brief(w, "waiting for", runs.Awaited(wait))
		table.Optional(w, "since", runs.RelativeTime(wait.Since))
	}
	if wait.Until != "" {
		table.Brief(w, "until", runs.RelativeTime(wait.Until)+"; then "+wait.Then)
	}
	table.Brief(w, "you can", wait.Choices...)
	table.Brief(w, "superseded", table.First(w, u.Superseded, runs.NotesShown)...)
	table.Brief(w, "issue", table.First(w, view{u}.OtherIssues(u.Issues), 2)...)
	table.Brief(w, "next", u.Staging)
	return strings.Join(append(causes, u.FinalState, wait.Why), "\n")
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
	if n := len(order.Packages); n > hostrun.Few {
		flags = append(flags, "--only ("+model.Counted(n, "package")+")")
	} else if n > 0 {
		flags = append(flags, "--only "+strings.Join(order.Packages, ","))
	}
	slices.Sort(flags)
	return flags
}

// stepWord names a host's step, and tells an undone turn from other failures.
func stepWord(n client.Node) string {
	if model.Step(n.Step) == model.StepFailed && hostrun.UndoResult(n.Host) == model.Undone {
		return "failed and undone"
	}
	return kind.StepWord(n.Step, n.Host)
}

// hostCounts says how far a run has come, as in "1 done, 1 failed, 1 waiting".
func hostCounts(u client.Upgrade) string {
	hosts := map[string]int{}
	for _, n := range u.Nodes {
		if u.Over() && model.Step(n.Step) == model.StepWaiting {
			hosts["without a turn"]++
		} else {
			hosts[stepWord(n)]++
		}
	}
	var counts []string
	for _, step := range slices.Sorted(maps.Keys(hosts)) {
		counts = append(counts, fmt.Sprint(hosts[step], " ", step))
	}
	return strings.Join(counts, ", ")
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
func (v view) Live() runs.Live {
	u := v.run
	words := live.Wording{Title: u.Hosts.Title(), Member: "HOST", Step: map[string]string{}, Work: map[string]string{}}
	for _, n := range u.Nodes {
		if n.Host != nil {
			words.Step[n.Name] = stepWord(n)
			words.Work[n.Name] = hostrun.Describe(*n.Host)
		}
	}
	now := runs.Live{Wording: words, Cause: strings.Join(failedTurns(u), "; ")}
	if own, found := ownReboot(u); found {
		now.Note = own.Name + " is this host, so its reboot ends this command; afterwards: " + runs.CommandFor(u, "status") + " --follow"
		if model.Step(own.Step) != model.StepWaiting {
			now.Interruption = "this host, " + own.Name + ", reboots in its turn"
		}
	}
	return now
}
