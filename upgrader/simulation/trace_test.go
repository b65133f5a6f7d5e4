package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// A line of the trace is an actor, its command or effect, and the resulting changes. Names come from
// the records' format or from this package, never from messages. A new turn is shown as its
// member and time limit.

var effectNames = map[rollout.Effect]string{
	rollout.Check: "check", rollout.BackUp: "back-up", rollout.Arm: "arm", rollout.Drain: "drain", rollout.Swap: "swap", rollout.Survey: "survey",
	rollout.Prove: "prove", rollout.Verify: "verify", rollout.Complete: "complete", rollout.Watch: "watch", rollout.Recheck: "recheck", rollout.Confirm: "confirm",
	rollout.AskData: "ask-data",
}

// traced reports whether a command is a decision, rather than bookkeeping.
func traced(op fsm.Op) bool {
	return !slices.Contains([]fsm.Op{fsm.OpClusterInit, fsm.OpMemberReport, fsm.OpUpgradeElapsed, fsm.OpUpgradeWait, fsm.OpUpgradeSoak,
		fsm.OpHostState, fsm.OpUpgradeEvent, fsm.OpUpgradeNote}, op)
}

func (w *world) note(words ...string) {
	w.trace = append(w.trace, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
}

// noteEffect adds an effect to the trace, unless it is a repetition.
func (p *process) noteEffect(words ...string) {
	defer p.w.lock()()
	if effect := strings.Join(words, " "); !p.noted[effect] {
		p.noted[effect] = true
		p.w.note(p.m.id, "do", effect)
	}
}

func (w *world) noteScenario() {
	w.note(fmt.Sprintf("cluster voters=%d observers=%d", w.voters, w.observers))
	for _, b := range w.services {
		w.note("service", b.Name, field("hosts", len(w.members)-w.bare), field("rollback", b.Rollback), field("max-unavailable", b.MaxUnavailable), strings.Join(b.Commands, ","))
	}
}

func (w *world) noteRun(r run) {
	o, excluded := r.options, ""
	if r.absence > 0 {
		excluded = w.members[r.victim].id
	}
	w.note("run", string(r.kind), string(r.flaw), field("exclude", excluded), field("hold", o.Hold), field("hold-after", o.HoldAfter), field("on-failure", o.OnFailure),
		field("reboot", r.order.Reboot), field("updates", strings.Join(slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.updates...)))), ",")))
}

// field formats a named value for the trace. It returns "" for a zero value.
func field[T comparable](name string, value T) string {
	if value == *new(T) {
		return ""
	}
	return fmt.Sprintf("%s=%v", name, value)
}

// change formats a changed value for the trace. It returns "" if the values are equal.
func change[T ~string](name string, from, to T) string {
	if from == to {
		return ""
	}
	return fmt.Sprintf("%s:%s>%s", name, from, to)
}

func (w *world) noteCommand(by string, op fsm.Op, before state, refusal error) {
	maintenance := change("maintenance", stepOf(before.OldestMaintenance()), stepOf(w.OldestMaintenance()))
	if !traced(op) || op == fsm.OpMaintenanceStep && maintenance == "" { // only its reason has changed
		return
	}
	words := []string{by, string(op), field("conflict", refusal != nil), maintenance,
		change("version", before.Cluster.Version, w.Cluster.Version), change("floor", before.Cluster.Floor, w.Cluster.Floor)}
	if len(w.Parked) != len(before.Parked) {
		words = append(words, fmt.Sprint("parked=", len(w.Parked)))
	}
	for _, j := range w.jobs {
		var old model.Job
		if i := slices.IndexFunc(before.jobs, func(o model.Job) bool { return o.ID == j.ID }); i >= 0 {
			old = before.jobs[i]
		}
		if words = append(words, change(j.Action, old.State, j.State)); j.Done != old.Done {
			words = append(words, fmt.Sprintf("%d/%d", j.Done, j.Total))
		}
	}
	if old, up := before.record(), w.record(); up != nil && (old == nil || old.ID != up.ID) {
		words = append(words, "record", subjectOf(up), up.Archive.Version, string(up.Phase))
	} else if up != nil {
		blamed := before.Cluster.FailedBefore(up.Archive) == "" && w.Cluster.FailedBefore(up.Archive) != ""
		words = append(append(words, changes(old, up)...), field("bad-build", blamed))
	}
	w.note(words...)
}

func stepOf(m *model.Maintenance) model.MaintenanceStep { return cmp.Or(m, &model.Maintenance{}).Step }

func subjectOf(up *model.Upgrade) string {
	if up.Archive.Hosts != nil {
		return "hosts"
	}
	return cmp.Or(up.Archive.Service, "theseusd")
}

func stageOf(row model.Progress) model.HostStage { return cmp.Or(row.Host, &model.HostWork{}).Stage }

func changes(old, up *model.Upgrade) []string {
	words := []string{change("phase", old.Phase, up.Phase), change("pass", old.Pass, up.Pass), change("back", old.Back, up.Back)}
	for _, t := range up.Turns() {
		if old.TurnOf(t.Member) == nil {
			words = append(words, t.Member+"/"+rollout.Limit(up).String())
		}
	}
	rows := map[string]*model.Progress{}
	for i := range old.Members {
		rows[old.Members[i].Key()] = &old.Members[i]
	}
	for _, row := range up.Members {
		if was := rows[row.Key()]; was != nil {
			words = append(words, change(row.Key(), was.Step, row.Step), change("stage", stageOf(*was), stageOf(row)),
				field("findings", len(row.Findings) > len(was.Findings)))
		}
	}
	return words
}
