package patch

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// wait is a model.PatchWait with the details that its row of waitTable needs.
type wait struct {
	model.PatchWait
	key       string          // of its call; the waits of one cause with the same key are joined
	names     []string        // of packages, services, a unit or a schedule
	version   string          // of the first package, as NAME=VERSION
	undo      string          // the ID of the run whose undo takes the updates of Run off the first host; "" if it has none of them
	schedules []scheduleFacts // whose cycles count; a command has the options of the first

	row         waitRow
	needsPerson bool
}

// waits returns all reasons why patching does not go on now, in the order of waitTable. It depends only on the facts.
func (f facts) waits() (all []wait) {
	var found []wait
	for _, row := range waitTable() {
		if row.find != nil {
			found = row.find(f)
		}
		for _, w := range those(found, func(w wait) bool { return w.Cause == row.cause }) {
			w.row = row
			w.needsPerson = row.after.due != nil && row.after.due(f, w)
			all = join(all, w)
		}
	}
	return all
}

// join adds a wait. If another cause already calls under its key, it gets a key of its own, so that neither is hidden.
func join(all []wait, w wait) []wait {
	for i, old := range all {
		switch {
		case old.key != w.key || old.needsPerson != w.needsPerson:
		case old.Cause != w.Cause:
			w.key += "/" + string(w.Cause)
		default:
			all[i].Hosts = local.AppendMissing(slices.Clip(old.Hosts), w.Hosts...)
			all[i].names = local.AppendMissing(slices.Clip(old.names), w.names...)
			return all
		}
	}
	return append(all, w)
}

// newWait returns a wait of the hosts with some IDs.
func (f facts) newWait(cause model.WaitCause, key, run, since, why string, ids ...string) wait {
	w := wait{key: key, PatchWait: model.PatchWait{Cause: cause, Run: run, Since: since, Why: why}}
	for _, id := range ids {
		w.Hosts = append(w.Hosts, f.Members[id].Name)
	}
	w.undo = f.broughtBy(run, cmp.Or(ids...))
	return w
}

// broughtBy returns the ID of the run that has brought a host the updates of a run, or "". That may be another patch, because a run
// also bakes the versions that its first hosts have already.
func (f facts) broughtBy(run, host string) string {
	up := f.ByID(run)
	if !patch.Updates(up) {
		return run
	}
	row := cmp.Or(up.Member(host), &model.Progress{})
	if len(patch.Installed(*row)) > 0 || len(f.received[host].Of(patch.PatchID(up))) > 0 {
		return run
	}
	for _, in := range f.received[host] {
		if in.Undoable && in.Shares(patch.Changes(up)) {
			return in.Run
		}
	}
	return ""
}

// toUndo returns the ID of the run that a wait's commands undo. Other hosts than its first may have the updates of its own run.
func (w wait) toUndo() string { return cmp.Or(w.undo, w.Run) }

// fill replaces the placeholders in a text of waitTable.
func (f facts) fill(text string, w wait) string {
	title := "the patch " + target.Short(w.Run)
	if up := f.ByID(w.Run); up != nil {
		title = lease.Title(up)
	}
	var flags, schedule string
	if len(w.schedules) > 0 {
		s := w.schedules[0]
		flags = patch.ScheduleFlags(s.PatchSchedule)
		schedule = strings.TrimSuffix(strconv.Quote(s.Window)+" --name "+s.Name, " --name ")
	}
	selector := strings.Join(w.Hosts, ",")
	return strings.TrimSpace(strings.NewReplacer(
		undoTemplate, undoCommand(w.toUndo()),
		"HOSTS", natural.List(w.Hosts, patch.Few), "HOST", cmp.Or(w.Hosts...), "SELECTOR", selector,
		"CHECKSUM", fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(selector))),
		"NAMES", natural.List(w.names, patch.Few), "NAME", cmp.Or(w.names...), "VERSION", w.version,
		"BOOTED", strings.Join(those(w.names, system.IsBooted), ","),
		"RUN", title, "ID", target.Short(w.Run), "WHY", w.Why, "TIME", w.Until, "SCHEDULE", schedule, "OPTIONS", flags).Replace(text))
}

// call renders a wait that needs a person.
func (f facts) call(w wait, o model.Patching) model.OperatorCall {
	call := model.OperatorCall{Key: w.key, Run: w.Run, Cause: f.fill(w.row.text, w), Command: f.fill(w.row.command, w), Wait: &w.PatchWait}
	call.Summary = call.Cause
	call.Version = w.version
	if w.row.offersUndo() {
		call.Undo = w.toUndo()
	}
	if len(w.schedules) > 0 {
		call.Schedule = w.schedules[0].Name
	}
	verb := "Run"
	if w.row.onHost {
		call.On = f.fill("HOSTS", w)
		verb = "On " + call.On + ", run"
	}
	for _, choice := range w.row.choices {
		choice.Command = f.fill(choice.Command, w)
		call.Wait.Choices = append(call.Wait.Choices, choice)
		call.Cause += choice.String()
	}
	var age string
	if o.SecuritySince != "" { // otherwise there may still be fixes that no source marks
		age = "; " + securityAge(o, f.now)
	}
	call.Lead = fmt.Sprintf("%s%s. %s", call.Summary, age, verb)
	call.Text = fmt.Sprintf("%s%s. %s `%s`", call.Cause, age, verb, call.Command)
	return call
}

// patience says when a wait needs a person. With the zero value it never does.
type patience struct {
	words string // for the runbook
	due   func(facts, wait) bool
}

var (
	never  = patience{"never", func(facts, wait) bool { return false }} // and the wait is not the next step
	atOnce = patience{"at once", func(facts, wait) bool { return true }}

	afterDeadline = patience{"after `--deadline`", func(f facts, w wait) bool { return f.age(w.Since) >= f.ByID(w.Run).Options.Deadline }}

	// A host whose installation has failed without a change normally reports its health within seconds.
	onceIll = patience{"at once; after " + timetext.Span(repairGrace) + " if nothing was installed", func(f facts, w wait) bool {
		return patch.NeedsOperator(f.ByID(w.Run)) || f.age(w.Since) >= repairGrace
	}}

	// A lost route, rule or container may take a minute to return.
	afterMinute = patience{"within a minute", func(f facts, w wait) bool { return f.age(w.Since) >= time.Minute || afterDeadline.due(f, w) }}
)

func (f facts) age(since string) time.Duration { return f.now.Sub(timetext.Stored(since)) }

func after(d time.Duration) patience {
	return patience{"after " + timetext.Span(d), func(f facts, w wait) bool { return f.age(w.Since) >= d }}
}

// afterCycles counts whole cycles of a schedule: an opening of the window, the bake, and the opening in or after which that ends.
func afterCycles(n int) patience {
	ends := map[string]time.Time{} // by schedule and start, which many updates share
	return patience{"after " + model.Counted(n, "cycle"), func(f facts, w wait) bool {
		return slices.ContainsFunc(w.schedules, func(s scheduleFacts) bool {
			var held []string // the hosts whose blackouts take windows away
			if len(f.Holds.Blackouts)+len(f.Holds.Past) > 0 {
				held = slices.Concat(s.first, those(s.others, func(id string) bool { return f.delays(s, id, w) }))
			}
			key := s.Name + "/" + w.Since + "/" + strings.Join(held, ",")
			if ends[key].IsZero() {
				bake, _ := timetext.Duration(s.Options.Bake) // 0 without the option
				ends[key] = timetext.Stored(max(w.Since, s.Since))
				for range n {
					opens := s.nextFreeFor(f.Picture, s.open.Until(ends[key]), held...)
					ends[key] = s.open.Until(s.nextFreeFor(f.Picture, opens.Add(bake), held...))
				}
			}
			return f.now.After(ends[key])
		})
	}}
}
