package patch

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// hostsBehind returns those of a schedule's other hosts that lack a proven update. A schedule that pauses for a person has none,
// since only its regular patch asks.
func (s scheduleFacts) hostsBehind(f turn.ProofFacts) (ids []string, err error) {
	if len(s.first) == 0 || s.Options.HoldAfter > 0 {
		return nil, nil
	}
	rule, err := f.Rule(f.TermsOfSchedule(s.PatchSchedule))
	if err != nil {
		return nil, err
	}
	for _, id := range s.others {
		switch h, err := f.Host(id); {
		case err != nil:
			return nil, err
		case lacksProven(rule, h, s.Security):
			ids = append(ids, id)
		case len(h.Packages) > 0 && hasIllService(f.Members[id]): // the proven versions may be the cause
			return nil, nil
		}
	}
	return ids, nil
}

func lacksProven(rule patch.ProofRule, h patch.Proof, onlySecurity bool) bool {
	if len(h.Packages) == 0 { // it may just have been enabled
		return slices.ContainsFunc(rule.First, func(first patch.FirstHost) bool { return len(first.Baked(rule.Bake)) > 0 })
	}
	isProven := func(o patch.Offer) bool { return rule.Judge(h.Platform, o).State == model.UpdateProven }
	for _, o := range h.Offers {
		if o.Held() == "" && (!onlySecurity || isSecurity(o.Update)) && isProven(o) {
			return true
		}
	}
	for _, first := range rule.First {
		for _, u := range patch.GroupUpdates(h.Unoffered(first.Proof), nil) {
			if isProven(patch.Offer{Update: u}) {
				return true
			}
		}
	}
	return false
}

func (o opening) catchUp(f turn.ProofFacts) ([]choice, error) {
	if o.CaughtUp {
		return nil, nil
	}
	behind, err := o.schedule.hostsBehind(f)
	behind = those(behind, func(id string) bool { return !o.schedule.nextFreeFor(o.Picture, o.now, id).After(o.now) })
	if len(behind) == 0 {
		return nil, err
	}
	patch := model.ScheduledPatch{Purpose: model.PatchCatchUp, First: o.schedule.first, Bake: o.schedule.Options.Bake,
		RequireApproval: o.schedule.Options.RequireApproval}
	return []choice{{patch, behind}}, nil
}
