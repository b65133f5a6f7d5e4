package hosts

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// unpartedSuspects returns a call for each failure that withholds several updates among which no schedule will search, as long
// as one of them is pending. The repair of its host comes first.
func (s *Service) unpartedSuspects(p ledger.Picture, schedules []model.PatchScheduleStatus,
	now time.Time) (calls []model.OperatorCall, err error) {
	if len(schedules) == 0 || p.Cluster.Level < fsm.IdentityLevel {
		return nil, nil
	}
	entries, err := s.Withheld()
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(w model.Withheld) bool { return w.Run == "" || w.Failed })
	for _, status := range schedules {
		if entries, err = s.withoutSearched(p, status.PatchSchedule, entries, now); err != nil {
			return nil, err
		}
	}
	if len(entries) < 2 {
		return nil, nil
	}
	pending, err := s.pendingVersions(p)
	names := map[string][]string{} // by run
	waits := map[string]bool{}
	for _, w := range entries {
		names[w.Run] = append(names[w.Run], w.Package)
		waits[w.Run] = waits[w.Run] || pending[w.String()]
	}
	for _, run := range slices.Sorted(maps.Keys(names)) {
		up := p.ByID(run)
		settled := up == nil || up.Completed || hostrun.Kind.Harmless(up)
		onlyKernel := !slices.ContainsFunc(names[run], func(name string) bool { return !system.IsBooted(name) }) // it has several packages
		if len(names[run]) < 2 || !waits[run] || !settled || onlyKernel {
			continue
		}
		call, err := s.suspectsCall(run, names[run])
		if err != nil {
			return nil, err
		}
		calls = append(calls, call)
	}
	return calls, err
}

// withoutSearched removes the entries that a schedule's search will deal with.
func (s *Service) withoutSearched(p ledger.Picture, schedule model.PatchSchedule, entries []model.Withheld,
	now time.Time) ([]model.Withheld, error) {
	first, _ := hostsOf(p, schedule)
	entries = slices.DeleteFunc(entries, func(w model.Withheld) bool { return slices.Contains(first, w.SearchOn) })
	if len(entries) < 2 {
		return entries, nil
	}
	byHost, err := s.suspectsByHost(p.Members, first, now)
	for _, suspects := range byHost {
		entries = slices.DeleteFunc(entries, func(w model.Withheld) bool { return slices.Contains(suspects, w) })
	}
	return entries, err
}

// suspectsCall asks for the bad one among a run's suspects. After a reboot from which a host has not returned, it proposes the kernel.
func (s *Service) suspectsCall(id string, names []string) (model.OperatorCall, error) {
	call := model.OperatorCall{Key: "suspects/" + id, Run: id, Command: "theseus host allow --run " + target.Short(id),
		Cause: "it is unknown which of " + natural.List(names, hostrun.Few) + " is at fault, so all are withheld: "}
	booted := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !system.IsBooted(name) })
	runs, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
	run, _ := fsm.HistoryItem(runs, id)
	wasRebooting := func(row model.Progress) bool { return row.Host != nil && row.Host.Stage == model.HostRebooting }
	if len(booted) > 0 && slices.ContainsFunc(run.Members, wasRebooting) {
		call.Cause += "the host did not return from its reboot, so allow all but what it boots, unless you know the cause"
		call.Command += " --except " + strings.Join(booted, ",")
	} else {
		call.Cause += "name the bad one with `--except PACKAGE`; without that, the next patch installs it again"
	}
	return call, err
}

// pendingVersions returns the updates that the hosts have last recorded, as NAME=VERSION.
func (s *Service) pendingVersions(p ledger.Picture) (map[string]bool, error) {
	return fsm.Read(s.Records, func(v *fsm.View) (map[string]bool, error) {
		pending := map[string]bool{}
		for _, m := range p.Members {
			updates, err := pendingOn(v, m.Name)
			if err != nil {
				return nil, err
			}
			for _, one := range updates {
				pending[one.Name+"="+one.To] = true
			}
		}
		return pending, nil
	})
}
