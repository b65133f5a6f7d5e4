package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Bound returns the IDs of the members that a rollback cannot revert. Such a member either was already on a
// later version when the upgrade began and has no previous binary on record, or has lost its previous binary.
func Bound(p ledger.Picture, up *model.Upgrade) (ids []string) {
	if !kind.Of(up).MovesCluster {
		return nil // for services and hosts, RollbackPossible decides instead
	}
	for id, m := range p.Members {
		if enteredOnLaterVersion(up, m) || rollout.Lost(up, m) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// enteredOnLaterVersion reports whether a member already ran a version later than the upgrade's From when the
// upgrade began.
func enteredOnLaterVersion(up *model.Upgrade, m model.Member) bool {
	row := up.Member(m.ID)
	if row == nil {
		return m.Image == up.Archive.Images[m.Platform]
	}
	return rollout.Included(*row) && release.Older(up.From, row.From)
}

// BoundText returns why an upgrade cannot be rolled back, or "".
func BoundText(p ledger.Picture, up *model.Upgrade) string {
	var all []string
	say := func(is func(*model.Upgrade, model.Member) bool, what string) {
		var ids []string
		for _, id := range Bound(p, up) {
			if is(up, p.Members[id]) {
				ids = append(ids, id)
			}
		}
		if len(ids) > 0 {
			all = append(all, strings.Join(Names(p, ids), ", ")+" "+what)
		}
	}
	say(enteredOnLaterVersion, fmt.Sprintf("already ran a later version than %s when this upgrade began, and has no recorded previous binary", up.From))
	say(rollout.Lost, "has lost its previous binary")
	return strings.Join(all, "; ")
}

// Names returns the sorted names of the members with these IDs.
func Names(p ledger.Picture, ids []string) []string {
	var all []string
	for _, id := range ids {
		all = append(all, p.Members[id].Name)
	}
	natural.Sort(all)
	return all
}
