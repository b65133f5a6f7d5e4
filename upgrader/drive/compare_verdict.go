package drive

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// outvotes counts a member's resyncs. After rollout.Attempts resyncs, a member that differs again within a
// day waits for an operator, because copying the records evidently does not fix the fault.
type outvotes struct {
	times int
	last  time.Time
}

func (o outvotes) recent() int {
	if time.Since(o.last) > 24*time.Hour {
		return 0
	}
	return o.times
}

// judge determines which members differ and which must resync. None resyncs during an unfinished upgrade,
// because no member can join then (rule S21).
func (c *Comparer) judge(p ledger.Picture, index uint64, digests map[string]recordsDigest) compared {
	r := compared{Index: index, Outvoted: map[string]bool{}, Differ: map[string]string{}}
	up := p.OwnOrRelease()
	frozen := up != nil && rollout.UnderWay(up)
	for _, group := range groupByFormat(p, digests) {
		d := tallyDigests(c.Cluster.Voters(), group)
		if d.majority == "" && len(d.sides) > 1 {
			r.Differ[""] = undecided(p.Members, d).String()
		}
		if d.majority != "" {
			r.Majority = append(r.Majority, d.majority)
		}
		for _, id := range d.minority {
			f := outvoted()
			if !frozen {
				f.Remedy = c.outvote(&r, id)
			}
			r.Differ[id] = f.String()
		}
	}
	return r
}

// outvote marks a member that differs from the majority, and returns the remedy to show.
func (c *Comparer) outvote(r *compared, id string) (remedy string) {
	r.Outvoted[id] = c.outvoted[id].recent() >= rollout.Attempts
	if r.Outvoted[id] {
		return "it has copied the majority's records " + model.Counted(rollout.Attempts, "time") + " recently, and differs again: test its memory and its disk; then " + store.ResyncHint
	}
	return "it is out of service, and copies the majority's records automatically"
}

// groupByFormat splits the digests into comparable groups, each keyed by member.
func groupByFormat(p ledger.Picture, digests map[string]recordsDigest) []map[string]string {
	kinds := map[string]map[string]string{}
	for id, d := range digests {
		kind := fmt.Sprint(d.Scheme, " ", releaseOf(p, p.Members[id].Platform, d.Image))
		if kinds[kind] == nil {
			kinds[kind] = map[string]string{}
		}
		kinds[kind][id] = d.Digest
	}
	return slices.Collect(maps.Values(kinds))
}

// releaseOf returns a key that is the same for the images of one release on all platforms.
func releaseOf(p ledger.Picture, platform, image string) string {
	for _, up := range []*model.Upgrade{p.Own(), p.Release} {
		if up != nil && up.Archive.Images[platform] == image {
			return up.Archive.Digest
		}
	}
	return image
}

// compared is the result of a comparison.
type compared struct {
	Index    uint64            `json:"index"`
	Majority []string          `json:"majority"` // the majority digests
	Outvoted map[string]bool   `json:"outvoted"` // minority members; true if one must wait for an operator
	Differ   map[string]string `json:"differ"`   // findings by member; "" concerns the whole cluster
}
