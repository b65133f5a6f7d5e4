package hosts

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/proof"
	"github.com/theseusd/theseus/internal/estate/update"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/hosts/proving"
)

// hostsBehind returns those of a schedule's other hosts that lack a proven update. A schedule that pauses for a person has none,
// since only its regular patch asks.
func (s *Service) hostsBehind(o opening, now time.Time) ([]string, error) {
	if !proving.Applies(o.Cluster) {
		return o.behindAtLevel10(), nil
	}
	if len(o.first) == 0 || o.schedule.Options.HoldAfter > 0 {
		return nil, nil
	}
	return proving.Read(s.Records, now, func(f proving.Facts) (ids []string, err error) {
		rule, err := f.Rule(f.TermsOfSchedule(o.schedule.PatchSchedule))
		if err != nil {
			return nil, err
		}
		for _, id := range o.others {
			h, err := f.Host(id)
			if err != nil {
				return nil, err
			}
			switch {
			case lacksProven(rule, h, o.schedule.Security):
				ids = append(ids, id)
			case len(h.Packages) > 0 && hasIllService(f.Members[id]): // the proven versions may be the cause
				return nil, nil
			}
		}
		return ids, nil
	})
}

func lacksProven(rule proof.Rule, h proof.Host, onlySecurity bool) bool {
	if len(h.Packages) == 0 { // it may just have been enabled
		return slices.ContainsFunc(rule.First, func(first proof.FirstHost) bool { return len(first.Baked(rule.Bake)) > 0 })
	}
	isProven := func(o proof.Offer) bool { return rule.Judge(h.Platform, o).State == model.UpdateProven }
	for _, o := range h.Offers {
		if heldBecause(o.Update) == "" && (!onlySecurity || isSecurity(o.Update)) && isProven(o) {
			return true
		}
	}
	for _, first := range rule.First {
		for _, u := range update.Group(h.Unoffered(first.Host), nil) {
			if isProven(proof.Offer{Update: u}) {
				return true
			}
		}
	}
	return false
}

func (o opening) catchUp() []choice {
	if len(o.behind) == 0 {
		return nil
	}
	patch := model.ScheduledPatch{Purpose: model.PatchCatchUp}
	if proving.Applies(o.Cluster) {
		patch.First, patch.Bake = o.first, o.schedule.Options.Bake
	}
	return []choice{{patch, o.behind}}
}
