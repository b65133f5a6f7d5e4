package hosts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/label"
	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// lateUpdate is the oldest of the security updates that are late for one reason.
type lateUpdate struct {
	model.WaitingUpdate
	key      string
	schedule model.PatchScheduleStatus
	hosts    []coveredHost
}

// overdue calls for the security updates that have missed two cycles of a schedule.
func (c coverage) overdue(now time.Time) (calls []model.OperatorCall) {
	for _, late := range c.lateUpdates(now) {
		call := model.OperatorCall{Key: "overdue/" + late.key,
			Cause: fmt.Sprintf("the security update of %s has missed two cycles of its schedule on %s", late.Package, fewHosts(late.hosts))}
		switch entry := c.entryFor(late.WaitingUpdate); {
		case entry != nil:
			call.Cause += ", because it is withheld (" + entry.Reason + ")"
			call.Command = "theseus host allow " + entry.String()
		case late.LeftOut == system.LeftOutWithheld:
			continue // it has just been allowed
		case late.LeftOut != "":
			call.Cause += ", because patches leave it out (" + late.LeftOut + ")"
			call.Command = releaseCommand(late.WaitingUpdate)
			call.On = fewHosts(late.hosts)
		default:
			call.Command = c.patchCommand(late)
		}
		calls = append(calls, call)
	}
	return calls
}

func (c coverage) lateUpdates(now time.Time) (all []lateUpdate) {
	for _, h := range c.where(func(h coveredHost) bool { return h.downSince == "" }) {
		missed := map[string]*model.PatchScheduleStatus{} // by time, which many updates share
		seen := map[string]bool{}                         // by reason
		for _, u := range h.Security {
			if _, known := missed[u.Since]; !known {
				missed[u.Since] = h.missedTwice(u.Since, now)
			}
			if u.LeftOut == "" && c.entryFor(u) != nil { // until the host has heard of the entry, an allow would not restart its count
				continue
			}
			schedule := missed[u.Since]
			printable := withheld.Check(model.PackageVersion{Package: system.BareName(u.Package), Version: u.Version}) == nil
			if schedule == nil || seen[u.LeftOut] || !printable {
				continue
			}
			seen[u.LeftOut] = true
			key := "schedule/" + schedule.Name
			if u.LeftOut != "" {
				key = u.LeftOut + "/" + u.Package
			}
			if i := slices.IndexFunc(all, func(late lateUpdate) bool { return late.key == key }); i >= 0 {
				all[i].hosts = append(all[i].hosts, h)
			} else {
				all = append(all, lateUpdate{WaitingUpdate: u, key: key, schedule: *schedule, hosts: []coveredHost{h}})
			}
		}
	}
	return all
}

// entryFor returns the entry that withholds an update, or nil.
func (c coverage) entryFor(u model.WaitingUpdate) *model.Withheld {
	for _, entry := range c.withheld {
		sameSource := u.Source != "" && cmp.Or(entry.Source, entry.Package) == u.Source
		if (sameSource || entry.Package == system.BareName(u.Package)) && withheld.Covers(entry.PackageVersion, u.Version) {
			return &entry
		}
	}
	return nil
}

// releaseCommand returns root's command for an update that the host's own settings leave out.
func releaseCommand(u model.WaitingUpdate) string {
	name := system.BareName(u.Package)
	switch u.LeftOut {
	case system.LeftOutHeld:
		return "sudo apt-mark unhold " + name
	case system.LeftOutExcluded:
		return "sudoedit " + system.ConfigFile
	case system.LeftOutByDnf:
		return "sudo dnf upgrade --disableexcludes=all --disableplugin=versionlock " + name
	}
	return "sudo apt-get install " + name + "=" + u.Version
}

// patchCommand returns the command that installs a late update outside the window. It keeps the schedule's precautions.
func (c coverage) patchCommand(late lateUpdate) string {
	for _, up := range c.Runs() {
		if hostrun.Updates(up) && up.Status() == "working" && up.Paused != nil && up.Member(late.hosts[0].id) != nil {
			return kind.Command(up, "resume")
		}
	}
	o := late.schedule.Options
	firstIDs, _ := label.Select(o.First, c.Members, c.Labels) // empty without first hosts
	first := c.where(func(h coveredHost) bool { return slices.Contains(firstIDs, h.id) })
	if up := slices.DeleteFunc(slices.Clone(first), func(h coveredHost) bool { return h.downSince != "" }); len(up) > 0 {
		first = up // one that is down would refuse the patch
	}
	names := hostNames(slices.Concat(first, late.hosts))
	on := c.where(func(h coveredHost) bool { return slices.Contains(names, h.name) })
	command := "theseus host patch --security --yes --on " + selectorOf(on)
	if len(first) < len(on) {
		command += flagWith("first", o.First) + flagWith("bake", o.Bake)
	}
	return command + flagWith("apart", o.Apart) + flagWith("ignore", o.Ignore...) + flagIf("no-reboot", late.schedule.NoReboot)
}
