package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// OpUpgradeProbed adds probe results to an upgrade's impact record, which measures how the upgrade affected
// each member's availability.
const OpUpgradeProbed Op = "upgrade.probed"

// UpgradeProbed holds a member's probes of the others since its last report, and the binary that it runs.
type UpgradeProbed struct {
	ID     string                  `json:"id"`
	Run    int                     `json:"run"`
	Member string                  `json:"member"`
	Runs   model.Executable        `json:"runs"`
	Seen   map[string]model.Probes `json:"seen,omitempty"` // by member ID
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
		own, err := impactOn(e, u, c.Member)
		if err != nil {
			return err
		}
		if n := len(own.Ran); n < binariesKept && (n == 0 || own.Ran[n-1] != c.Runs) {
			own.Ran = append(slices.Clip(own.Ran), c.Runs)
		}
		for _, row := range u.Members {
			if p, some := c.Seen[row.ID]; some {
				i, err := impactOn(e, u, row.ID)
				if err != nil {
					return err
				}
				i.Add(p)
				i.Series = downsample(append(slices.Clip(i.Series), model.Moment{At: e.at, Probes: p}), max(seriesMin, seriesKept/len(u.Members)))
			}
		}
		return nil
	})
}

const (
	binariesKept = 20  // binaries per member; each attempt has two
	seriesKept   = 360 // samples across all members
	seriesMin    = 4   // minimum samples per member
)

// impactOn returns a member's impact record in u, loading or creating it if necessary.
func impactOn(e entry, u *model.Upgrade, member string) (*model.Impact, error) {
	if i := slices.IndexFunc(u.Impact, func(one model.Impact) bool { return one.Member == member }); i >= 0 {
		return &u.Impact[i], nil
	}
	one, err := storedImpact(e.tx, u.ID, member)
	if err != nil {
		return nil, err
	}
	u.Impact = append(u.Impact, one)
	return &u.Impact[len(u.Impact)-1], nil
}

// downsample merges the samples in pairs if there are more than limit.
func downsample(all []model.Moment, limit int) (half []model.Moment) {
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
