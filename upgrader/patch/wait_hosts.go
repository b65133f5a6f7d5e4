package patch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file finds the waits that follow from the hosts' own reports.

const (
	patchEffectTime   = 7 * 24 * time.Hour // for which a patch is a likely cause of its host's fault
	foreignRestartAge = 24 * time.Hour     // for which a restart by another tool calls, unless the host is taken over earlier
)

// illServices finds the instances that were announced as unhealthy, still are, and hold up a patch or a schedule.
func illServices(f facts) (all []wait) {
	for _, t := range f.troubles.Open {
		for _, h := range t.Hosts {
			in := f.Members[h.ID].Instance(t.Service)
			ill := t.Type == model.NoticeServiceUnhealthy && h.Ended == "" && in != nil && !in.Healthy
			if ill && !f.wasLeftDown(h.ID, t.Service) {
				w := f.illHost(h.ID, t.Since)
				w.names = []string{t.Service}
				all = append(all, w)
			}
		}
	}
	return all
}

// illHost returns no wait if the host's turn, maintenance, bake or failure has one, or if a run may be its repair.
func (f facts) illHost(id, since string) (w wait) {
	if _, isOut := f.Estate().Of(id); isOut {
		return wait{}
	}
	if len(f.schedulesOf(id)) > 0 {
		w = f.newWait("unhealthy", "unhealthy/"+id, "", since, "", id)
		patch, found := f.received[id].LastUndoable()
		delay := f.age(patch.At) - f.age(since)
		if found && delay >= 0 && delay <= patchEffectTime && !f.turnBetween(id, patch.Patch, patch.At, since) {
			w = f.newWait("relapsed", "ill/"+patch.Run, patch.Run, since, "", id)
		}
	}
	for _, up := range f.Runs {
		switch row := up.Member(id); {
		case row == nil:
		case up.Status() == "working" && slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy) && !rollout.Finished(*row),
			up.Status() == "working" && patch.IsPatch(up) && up.Archive.Hosts.Undo,
			spec.Baking(up) && slices.Contains(up.Options.First, id), patch.IsPatch(up) && needsRepair(f.Picture, up, *row):
			return wait{}
		case f.received[id].PatchedSince(patch.PatchID(up)): // the later patch may have replaced this run's updates
		case up.Phase == model.PhaseFinished, row.Verified, !relapsed(f.Picture, up, *row):
		case !f.turnBetween(id, patch.PatchID(up), row.Claimed, since):
			w = f.newWait("relapsed", "ill/"+up.ID, up.ID, since, "", id)
		}
	}
	return w
}

func reportedWaits(f facts) (all []wait) {
	for _, h := range f.hosts {
		add := func(cause model.WaitCause, key, since, why string) *wait {
			w := f.newWait(cause, key, "", since, why, h.id)
			w.schedules = h.schedules
			all = append(all, w)
			return &all[len(all)-1]
		}
		if h.TakenOver && len(f.schedules) == 0 {
			add("no-schedule", "unscheduled", "", "")
		} else if h.TakenOver && len(h.schedules) == 0 {
			add("unscheduled", "unscheduled", "", "")
		}
		if r := h.Restart; r != nil && f.age(r.At) < foreignRestartAge {
			add("foreign-restart", "foreign-restart", r.At, r.Packages).names = []string{r.Services}
		}
		if h.downSince != "" { // the rest of its report is out of date
			add("down", "down/"+h.name, h.downSince, "")
			continue
		}
		if h.Wait != nil {
			add(h.Wait.Cause, string(h.Wait.Cause), h.Wait.Since, h.Wait.Why)
		}
		if h.SourceError != "" {
			var refresh scheduleFacts
			refresh.PatchSchedule = model.PatchSchedule{NoReboot: true, Options: &model.PatchOptions{}}
			for _, s := range h.schedules { // a finding would prevent the refresh
				refresh.Options.Ignore = local.AppendMissing(refresh.Options.Ignore, s.Options.Ignore...)
			}
			add("source", "source", "", h.SourceError).schedules = []scheduleFacts{refresh}
		}
	}
	for _, s := range f.schedules {
		reached := func(h coveredHost) bool { return s.selects(h.id) && h.downSince == "" }
		on := f.hostsThat(reached)
		for _, id := range s.first {
			on = local.AppendMissing(on, f.Members[id].Name)
		}
		s.Security = true
		if len(on) < len(s.first)+len(s.others) && len(on) > len(s.first) { // the others would refuse a patch by hand
			s.Options = new(*s.Options)
			s.Options.On = strings.Join(on, ",")
		}
		for _, h := range those(f.hosts, reached) {
			all = append(all, f.securityWaits(h, s)...)
		}
	}
	return all
}

// securityCauses has the causes by PackageChange.LeftOut.
var securityCauses = map[string]model.WaitCause{"": "security", system.LeftOutWithheld: "security-withheld",
	system.LeftOutHeld: "security-held", system.LeftOutExcluded: "security-excluded", system.LeftOutByDnf: "security-locked",
	system.LeftOutForeign: "security-foreign"}

// securityWaits finds a host's pending security updates. Those that wait for one reason share the key of the oldest.
func (f facts) securityWaits(h coveredHost, s scheduleFacts) (all []wait) {
	keys := map[string]string{"": "schedule/" + s.Name} // by reason
	paused := those(f.Runs, func(up *model.Upgrade) bool {
		return patch.Updates(up) && up.Status() == "working" && up.Paused != nil && up.Member(h.id) != nil
	})
	for _, u := range h.Security {
		version, entry := model.PackageVersion{Package: system.BareName(u.Package), Version: u.Version}, f.entryFor(u)
		justWithheld := entry != nil && u.LeftOut == ""
		justAllowed := entry == nil && u.LeftOut == system.LeftOutWithheld
		if justWithheld || justAllowed || patch.CheckWithheld(version) != nil { // the host will report anew, or no command can name it
			continue
		}
		reason := u.LeftOut
		if entry != nil {
			reason += "/" + entry.Reason
		}
		keys[reason] = cmp.Or(keys[reason], u.LeftOut+"/"+u.Package)
		w := f.newWait(cmp.Or(securityCauses[u.LeftOut], "security-left-out"), "overdue/"+keys[reason], "", u.Since, u.LeftOut, h.id)
		w.names, w.version = []string{version.Package}, version.String()
		w.schedules = []scheduleFacts{s}
		if entry != nil {
			w.Cause = "security-withheld"
			w.Why, w.version = legacy.WithheldCause(*entry), entry.String()
		} else if u.LeftOut == "" && len(paused) > 0 {
			w.Cause, w.Run = "security-paused", paused[0].ID
		}
		all = append(all, w)
	}
	return all
}

// entryFor returns the entry that withholds an update, or nil.
func (f facts) entryFor(u model.WaitingUpdate) *model.Withheld {
	changes := []model.PackageChange{{Name: u.Package, To: u.Version}}
	sources := map[string]string{system.BareName(u.Package): u.Source}
	for _, entry := range f.withheld {
		if len(patch.WithheldNames(changes, []model.PackageVersion{entry.PackageVersion}, sources)) > 0 {
			return &entry
		}
	}
	return nil
}
