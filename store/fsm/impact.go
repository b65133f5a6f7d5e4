package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// OpUpgradeProbed adds to what is known of the impact that an upgrade has.
const OpUpgradeProbed Op = "upgrade.probed"

// UpgradeProbed is what a member saw of others since it last reported that, and what it runs.
type UpgradeProbed struct {
	ID     string                  `json:"id"`
	Run    int                     `json:"run"`
	Member string                  `json:"member"`
	Runs   model.Executable        `json:"runs"`
	Seen   map[string]model.Probes `json:"seen,omitempty"` // by id
}

func impactOps() map[Op]op {
	return map[Op]op{
		OpUpgradeProbed: with(noteProbed, UpgradeProbed{ID: "sample", Member: "sample"}).from(6),
		OpReceiptPut:    with(putReceipt, ReceiptPut{}).from(6),
	}
}

func noteProbed(e entry, c UpgradeProbed) error {
	return changeUpgrade(e, c.ID, "", func(u *model.Upgrade) error {
		if u.Runs != c.Run || u.Member(c.Member) == nil {
			return ErrConflict
		}
		own := impactOn(u, c.Member)
		if n := len(own.Ran); n < ranKept && (n == 0 || own.Ran[n-1] != c.Runs) {
			own.Ran = append(slices.Clip(own.Ran), c.Runs)
		}
		for _, row := range u.Members {
			if p, some := c.Seen[row.ID]; some {
				i := impactOn(u, row.ID)
				i.Add(p)
				i.Series = thinned(append(slices.Clip(i.Series), model.Moment{At: e.at, Probes: p}), max(seriesLeast, seriesKept/len(u.Members)))
			}
		}
		return nil
	})
}

const (
	ranKept     = 20  // executables of a member: each attempt has two
	seriesKept  = 360 // moments of all members together: the record is written again with each command
	seriesLeast = 4   // of one
)

// impactOn is the one on a member, which u has from then on.
func impactOn(u *model.Upgrade, member string) *model.Impact {
	i := slices.IndexFunc(u.Impact, func(one model.Impact) bool { return one.Member == member })
	if i < 0 {
		i = len(u.Impact)
		u.Impact = append(u.Impact, model.Impact{Member: member})
	}
	return &u.Impact[i]
}

// thinned makes one moment of each two when there are more than limit.
func thinned(all []model.Moment, limit int) (half []model.Moment) {
	if len(all) <= limit {
		return all
	}
	for pair := range slices.Chunk(all, 2) {
		one := pair[0]
		if len(pair) > 1 {
			one.Add(pair[1].Probes)
		}
		half = append(half, one)
	}
	return half
}
