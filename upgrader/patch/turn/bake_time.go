package turn

import (
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
)

// This file reads from the first hosts' records how long the updates of a run have baked.

// judgeWaiting applies the rule to the downloads of each host that follows in a run, by its ID. Other open runs lend no time.
func judgeWaiting(up *model.Upgrade, f ProofFacts) (map[string][]judged, error) {
	terms := f.TermsOfRun(up)
	terms.OnlyRun = up.RunID()
	rule, err := f.Rule(terms)
	if err != nil {
		return nil, err
	}
	all := map[string][]judged{}
	for _, row := range up.Members {
		if !FollowsProofs(up, row.ID) {
			continue
		}
		if all[row.ID], err = judge(f, rule, up, row.ID, PlannedUpdates(up, row.ID)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// bakedEarlier returns how much of a run's bake its updates have behind them. That is nothing if a first host has had a turn,
// unless a person has waived it.
func (a *Agent) bakedEarlier(id string, waived bool) (time.Duration, error) {
	return ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) (time.Duration, error) {
		up := f.ByID(id)
		if !patch.Updates(up) || up.Bake == nil {
			return 0, nil
		}
		hadTurn := slices.ContainsFunc(spec.FirstHosts(up), func(row model.Progress) bool { return row.Step != model.StepSkipped })
		if !waived && (hadTurn || len(up.Bake.Crashes) > 0) {
			return 0, nil
		}
		byHost, err := judgeWaiting(up, f)
		var remaining time.Duration
		for _, all := range byHost {
			for _, one := range all {
				if one.State == model.UpdateBaking || one.State == model.UpdateUntried || one.State == model.UpdateIll {
					remaining = max(remaining, one.Remaining)
				}
			}
		}
		return max(0, up.Bake.Earlier+spec.BakeTime(up.Options)-up.Bake.Passed-remaining), err
	})
}

// bakingHere returns the sources that a schedule must not update on this host, because another run still bakes them there.
func (a *Agent) bakingHere(q planRequest) ([]model.PackageVersion, error) {
	if q.run == nil || q.Scheduled == nil {
		return nil, nil
	}
	return ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) (list []model.PackageVersion, err error) {
		for _, up := range f.Runs {
			if up.ID == q.run.ID || !patch.Updates(up) || !slices.Contains(up.Options.First, a.Self.ID) {
				continue
			}
			byHost, err := judgeWaiting(up, f)
			if err != nil {
				return nil, err
			}
			for _, one := range slices.Concat(slices.Collect(maps.Values(byHost))...) {
				entry := model.PackageVersion{Package: one.Source, Source: one.Source}
				bakes := one.State == model.UpdateBaking && slices.Contains(one.Hosts, a.Self.Name)
				if bakes && !slices.Contains(list, entry) {
					list = append(list, entry)
				}
			}
		}
		return list, nil
	})
}

// provenFor returns, by package, the versions that had passed a bake of a schedule on a host like this one, apart from open bakes.
func (a *Agent) provenFor(schedule string, s model.HostStatus) (map[string]string, error) {
	return ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) (map[string]string, error) {
		i := slices.IndexFunc(f.Schedules, func(s model.PatchScheduleStatus) bool { return s.Name == schedule })
		if i < 0 {
			return nil, nil
		}
		terms := f.TermsOfSchedule(f.Schedules[i].PatchSchedule)
		versions := map[string]string{}
		for _, id := range append(terms.First, a.Self.ID) {
			h, err := f.Host(id)
			if err != nil {
				return nil, err
			}
			if h.Platform == patch.Platform(s.Platform) {
				maps.Copy(versions, h.Baked(terms.Bake))
			}
		}
		return versions, nil
	})
}
