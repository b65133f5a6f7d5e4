package patching

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file finds the suspects of a fault that shows after a host's turn.

const pathHostBlame = "/host/blame"

// blameQuestion asks a host which updates of a patch its faulty services and units are evidence against.
type blameQuestion struct {
	Patch    string   `json:"patch"` // see hostrun.PatchID
	Services []string `json:"services,omitempty"`
	Units    []string `json:"units,omitempty"`
}

func (a *Agent) answerBlame(ctx context.Context, q blameQuestion) (model.Blame, error) {
	runs, err := fsm.Read(a.Records, (*fsm.View).AllRuns)
	i := slices.IndexFunc(runs, func(up model.Upgrade) bool {
		return hostrun.Updates(&up) && hostrun.PatchID(&up) == q.Patch && up.Member(a.Self.ID) != nil
	})
	if i < 0 {
		return model.Blame{}, cmp.Or(err, errors.New("this host is not in that patch"))
	}
	s, err := a.System.Status(ctx)
	if err != nil {
		return model.Blame{}, err
	}
	tried := triedOn(&runs[i], *runs[i].Member(a.Self.ID), s)
	for _, one := range keptFromPatch(runs[i+1:], q.Patch, a.Self.ID, s) {
		if len(named(tried, []string{one.Name})) == 0 {
			tried = append(tried, one)
		}
	}
	var proven map[string]string
	up := &runs[i]
	spreads := up.Bake != nil && up.Bake.Over // its own versions are proven then
	if hostrun.Purpose(up) == model.PatchRegular && !spreads {
		if proven, err = a.provenFor(up.Archive.Hosts.Scheduled.Schedule, s); err != nil {
			return model.Blame{}, err
		}
	}
	return a.blameFor(ctx, q.Services, q.Units, unbaked(tried, runs[i:], a.Self.ID, proven)), nil
}

// keptFromPatch returns the updates that a host still has from the runs of a patch. The last run lacks those that were withheld since.
func keptFromPatch(runs []model.Upgrade, patch, member string, s model.HostStatus) (kept []model.PackageChange) {
	for _, up := range runs {
		if row := up.Member(member); row != nil && hostrun.Updates(&up) && hostrun.PatchID(&up) == patch {
			kept = append(kept, hostrun.Installed(*row)...)
		}
	}
	installed := installedVersions(s)
	return slices.DeleteFunc(kept, func(one model.PackageChange) bool { return !installed[one.Name+" "+one.To] })
}

// unbaked returns the changes that a host has received since its last bake, and that have passed no bake on another. If there are
// none, it returns all. A run has older changes too, for the hosts that lag.
//
// runs begins with the run in question, and goes back in time. The history is short, so proven adds the schedule's versions by package.
func unbaked(changes []model.PackageChange, runs []model.Upgrade, member string, proven map[string]string) []model.PackageChange {
	received, baked := map[string]bool{}, map[string]bool{}
	recent := true
	for i, up := range runs {
		if i > 0 && up.Bake != nil && up.Bake.Over {
			addVersions(baked, hostrun.Changes(&up))
			recent = recent && !slices.Contains(up.Options.First, member)
		}
		if row := up.Member(member); recent && row != nil {
			addVersions(received, hostrun.Installed(*row))
		}
	}
	rest := slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool {
		version := one.Name + " " + one.To
		return !received[version] || baked[version] || proven[one.Name] == one.To
	})
	if len(rest) == 0 {
		return changes
	}
	return rest
}

func addVersions(set map[string]bool, changes []model.PackageChange) {
	for _, one := range changes {
		set[one.Name+" "+one.To] = true
	}
}

// PresentSuspects returns the updates that an unhealthy service points to, among those that the undo in p takes back. It returns nil
// if no host has such evidence.
func (a *Agent) PresentSuspects(ctx context.Context, p ledger.Picture) []model.PackageChange {
	ill := a.illBeforeUndo(ctx, p)
	ctx, cancel := context.WithTimeout(ctx, monitor.QuestionLimit)
	defer cancel()
	for _, row := range p.Upgrade.Members {
		q := blameQuestion{Patch: p.Upgrade.Archive.Hosts.UndoOf, Services: ill[row.ID]}
		var blame model.Blame
		if len(q.Services) > 0 && a.Cluster.Call(ctx, row.ID, pathHostBlame, q, &blame) == nil && blame.Why != noLink {
			return blame.Packages
		}
	}
	return nil
}
