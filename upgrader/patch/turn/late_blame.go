package turn

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file finds the suspects among the updates that a host has received before its present turn, or before a later fault.

// Both paths take a blameQuestion.
const (
	pathHostBlame  = "/host/blame"  // the answer is the whole patch, unless each fault has a link to some updates
	pathHostLinked = "/host/linked" // the answer has only updates with a link
)

// blameQuestion asks a host which updates of a patch its faulty services and units are evidence against.
type blameQuestion struct {
	Patch    string   `json:"patch"` // see patch.PatchID
	Services []string `json:"services,omitempty"`
	Units    []string `json:"units,omitempty"`
}

func (a *Agent) answerBlame(ctx context.Context, q blameQuestion) (model.Blame, error) {
	v, err := a.judgeLateFault(ctx, q)
	return v.Blame, err
}

func (a *Agent) answerLinked(ctx context.Context, q blameQuestion) ([]model.PackageChange, error) {
	v, err := a.judgeLateFault(ctx, q)
	if !slices.Equal(v.Blame.Packages, v.Suspects.Packages) { // a fault has no link
		return nil, err
	}
	return v.Suspects.Packages, err
}

// judgeLateFault returns an error of the helper as such, since that is no evidence against any update.
func (a *Agent) judgeLateFault(ctx context.Context, q blameQuestion) (v journal.Verdict, err error) {
	changes, err := a.candidates(ctx, q.Patch)
	if err != nil {
		return v, err
	}
	links, err := a.System.Links(ctx, "", system.NamesOf(changes))
	if err != nil {
		return v, err
	}
	return judgeFaults(links, slices.Concat(q.Services, q.Units), changes), nil
}

// candidates returns the updates that this host still has of a patch, and of the others that bake here.
// Those that have passed an earlier bake are left out.
func (a *Agent) candidates(ctx context.Context, patchID string) ([]model.PackageChange, error) {
	p, err := a.Look()
	if err != nil {
		return nil, err
	}
	own, err := a.installations(a.Self.ID)
	if err != nil {
		return nil, err
	}
	s, err := a.System.Status(ctx)
	if err != nil || len(s.Installed) == 0 {
		return own.Of(patchID).Packages(), err
	}
	changes := own.Of(patchID).Packages()
	var proven map[string]string
	for _, up := range p.Runs {
		if !patch.Updates(up) {
			continue
		}
		spreads := up.Bake != nil && up.Bake.Over // its own versions are proven then
		if patch.PatchID(up) != patchID {
			if !spreads && !up.Completed && slices.Contains(up.Options.First, a.Self.ID) {
				changes = append(changes, own.Of(patch.PatchID(up)).Packages()...)
			}
			continue
		}
		changes = append(changes, patch.Changes(up)...) // a first host may have some from another patch
		if patch.Purpose(up) == model.PatchRegular && !spreads {
			if proven, err = a.provenFor(up.Archive.Hosts.Scheduled.Schedule, s); err != nil {
				return nil, err
			}
		}
	}
	installed := installedVersions(s)
	var kept []model.PackageChange
	for _, one := range changes {
		if installed[one.Name+" "+one.To] && len(named(kept, []string{one.Name})) == 0 {
			kept = append(kept, one)
		}
	}
	return unbaked(kept, own, patchID, proven), nil
}

// installations returns the updates that some hosts have received.
func (a *Agent) installations(ids ...string) (all patch.Received, err error) {
	byHost, err := fsm.Read(a.Records, func(v *fsm.View) (map[string]patch.Received, error) { return v.Received(ids...) })
	for _, id := range ids {
		all = append(all, byHost[id]...)
	}
	return all, err
}

// unbaked returns the changes that a host has received since the bake of another patch, and that are not proven. If there are
// none, it returns all.
func unbaked(changes []model.PackageChange, h patch.Received, patchID string, proven map[string]string) (rest []model.PackageChange) {
	for _, one := range changes {
		recent := func(in patch.Installation) bool { return cmp.Or(in.PassedBake, patchID) == patchID && in.Brought(one) }
		if slices.ContainsFunc(h, recent) && proven[one.Name] != one.To {
			rest = append(rest, one)
		}
	}
	if len(rest) == 0 {
		return changes
	}
	return rest
}

// withExplained completes a blame with a single suspect by the earlier bakes that have failed with that update.
func (a *Agent) withExplained(p ledger.Picture, up *model.Upgrade, blame model.Blame) (*model.Blame, error) {
	if len(patch.WithheldFor(blame.Packages, patch.Sources(up))) != 1 {
		return &blame, nil
	}
	all, err := a.installations(slices.Sorted(maps.Keys(p.Members))...)
	for _, in := range all {
		if in.FailedBake != "" && in.FailedBake != up.ID && in.Shares(blame.Packages) {
			blame.Explains = local.AppendMissing(blame.Explains, in.FailedBake)
		}
	}
	return &blame, err
}

// addEarlier completes the work that a turn records with the evidence from earlier runs. If the host is lost, the suspects include
// the rest of its patch, and a kernel that it boots only now.
func (t *turn) addEarlier(w *model.HostWork) (err error) {
	if !patch.Updates(t.Upgrade) {
		return nil
	}
	w.Earlier = nil
	if w.Blame != nil {
		w.Blame, err = t.agent.withExplained(t.Picture, t.Upgrade, *w.Blame)
		return err
	}
	own, err := t.agent.installations(t.Self.ID)
	for _, in := range own {
		bootsNow := w.Stage == model.HostRebooting && in.Unbooted == w.Before.ID
		if in.Run != t.Upgrade.ID && (in.Patch == patch.PatchID(t.Upgrade) || bootsNow) {
			w.Earlier = append(w.Earlier, in.Packages...)
		}
	}
	return err
}

// blameBake asks a first host for the suspects of its fault. Without a faulty service or unit, as after crashes, the whole patch is
// suspect in any case.
func (a *Agent) blameBake(ctx context.Context, p ledger.Picture, up *model.Upgrade, id string, q blameQuestion) (*model.Blame, error) {
	q.Patch = patch.PatchID(up)
	var blame model.Blame
	err := a.monitor.CallHost(ctx, id, time.Minute, pathHostBlame, q, &blame)
	switch {
	case err == nil:
		return a.withExplained(p, up, blame)
	case len(q.Services)+len(q.Units) == 0:
		return &model.Blame{Packages: patch.Changes(up), Why: noLink}, nil
	}
	return nil, err
}

// PresentSuspects returns the updates that an unhealthy service points to, among those that an undo takes back. It returns nil
// if no host has such evidence.
func (a *Agent) PresentSuspects(ctx context.Context, p ledger.Picture, up *model.Upgrade) (linked []model.PackageChange) {
	ill := a.illBeforeUndo(ctx, p, up)
	ctx, cancel := context.WithTimeout(ctx, agent.QuestionLimit)
	defer cancel()
	for _, row := range up.Members {
		q := blameQuestion{Patch: up.Archive.Hosts.UndoOf, Services: ill[row.ID]}
		if len(q.Services) > 0 && a.Cluster.Call(ctx, row.ID, pathHostLinked, q, &linked) == nil && len(linked) > 0 {
			return linked
		}
	}
	return nil
}
