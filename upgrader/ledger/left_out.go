package ledger

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// LeftOut holds the present reasons for which patches leave updates out.
type LeftOut struct {
	Withheld []model.Withheld
	KeptBack map[string]map[string]string // model.PackageChange.LeftOut, by member ID and package
}

// ReadLeftOut returns the reasons that the results of some runs need. The hosts' records are large, so it reads none
// for a run that is still open to change. A run may be nil.
func ReadLeftOut(v *fsm.View, runs ...*model.Upgrade) (all LeftOut, err error) {
	all.KeptBack = map[string]map[string]string{}
	ended := false
	for _, up := range runs {
		if up == nil || up.Status() == "working" {
			continue
		}
		for _, row := range up.Members {
			if row.Host == nil {
				continue
			}
			ended = true
			if len(row.Host.LeftOut) == 0 || all.KeptBack[row.ID] != nil {
				continue
			}
			if all.KeptBack[row.ID], err = keptBack(v, row.ID); err != nil {
				return all, err
			}
		}
	}
	if ended {
		all.Withheld, err = v.Withheld()
	}
	return all, err
}

func keptBack(v *fsm.View, member string) (map[string]string, error) {
	host, err := v.HostProof(member)
	reasons := map[string]string{}
	for _, offer := range host.Offers {
		for _, one := range offer.Binaries {
			if one.LeftOut != "" {
				reasons[one.Name] = one.LeftOut
			}
		}
	}
	return reasons, err
}
