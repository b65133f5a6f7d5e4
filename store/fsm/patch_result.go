package fsm

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// This file has the parts of a try's result that only a patch has.

// LeftOutReasons returns the present reasons for the updates that a run has left out.
func (v *View) LeftOutReasons(u *model.Upgrade) (all model.LeftOutReasons, err error) {
	withheld, err := v.Withheld()
	if err != nil {
		return all, err
	}
	all.Withheld = patch.EntriesAmong(u, withheld)
	all.KeptBack = map[string]map[string]string{}
	for _, row := range u.Members {
		if row.Host == nil || len(row.Host.LeftOut) == 0 {
			continue
		}
		if all.KeptBack[row.ID], err = v.keptBack(row.ID, row.Host.LeftOut); err != nil {
			return all, err
		}
	}
	return all, nil
}

// keptBack returns a host's own reasons for leaving some packages out.
func (v *View) keptBack(member string, packages []string) (map[string]string, error) {
	host, err := v.HostProof(member)
	reasons := map[string]string{}
	for _, offer := range host.Offers {
		for _, one := range offer.Binaries {
			if one.LeftOut != "" && slices.Contains(packages, one.Name) {
				reasons[one.Name] = one.LeftOut
			}
		}
	}
	return reasons, err
}

// keepUpdates is called before a new try replaces the rows of a patch. A host that has failed may have kept some updates,
// which its next turn does not list again.
func keepUpdates(u *model.Upgrade) {
	if !patch.IsPatch(u) {
		return
	}
	all := map[string]model.KeptUpdates{}
	maps.Copy(all, u.Kept)
	for _, row := range u.Members {
		installed := patch.Installed(row)
		observed := len(installed) > 0 && row.Host.Stage == "" // a turn that was given up has only its plan
		if row.Step != model.StepFailed || !observed {
			continue
		}
		kept := model.KeptUpdates{Packages: slices.Concat(all[row.ID].Packages, installed), Sources: map[string]string{}}
		maps.Copy(kept.Sources, all[row.ID].Sources)
		maps.Copy(kept.Sources, row.Host.Sources)
		all[row.ID] = kept
	}
	if len(all) > 0 {
		u.Kept = all
	}
}
