package patch

import "github.com/theseusd/theseus/model"

// HasHost returns the patch or reboot in which a host has its turn, or whose turn has left it ill. It returns nil if there is none.
func HasHost(runs []*model.Upgrade, id string) *model.Upgrade {
	for _, up := range runs {
		row := up.Member(id)
		if !IsPatch(up) || up.Completed || row == nil {
			continue
		}
		inBake := row.Host != nil && row.Host.Blame != nil && row.Host.Blame.InBake
		if up.TurnOf(id) != nil || Kind.LeftIll(*row) && !inBake {
			return up
		}
	}
	return nil
}
