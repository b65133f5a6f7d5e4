package drive

import (
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
)

// Findings returns findings about the members whose digests differ.
func (c *Comparer) Findings(members map[string]model.Member, digests map[string]string) (found []model.Finding) {
	d := tallyDigests(c.Cluster.Voters(), digests)
	if d.majority == "" && len(d.sides) > 1 {
		found = append(found, undecided(members, d))
	}
	for _, id := range d.minority {
		f := outvoted()
		f.Member = members[id].Name
		found = append(found, f)
	}
	return found
}

// tally groups the members by their digests at one index.
type tally struct {
	sides    map[string][]string // members by digest
	majority string              // the digest that more than half of all voters have, or ""
	minority []string            // members with another digest, if there is a majority
}

// tallyDigests groups the members by digest. A majority means more than half of all voters, including those
// that did not respond, because their records are unknown.
func tallyDigests(voters []string, digests map[string]string) tally {
	d := tally{sides: map[string][]string{}}
	votes := map[string]int{}
	for _, id := range slices.Sorted(maps.Keys(digests)) {
		digest := digests[id]
		d.sides[digest] = append(d.sides[digest], id)
		if slices.Contains(voters, id) {
			votes[digest]++
		}
		if votes[digest] > len(voters)/2 {
			d.majority = digest
		}
	}
	if d.majority == "" {
		return d
	}
	for _, digest := range slices.Sorted(maps.Keys(d.sides)) {
		if digest != d.majority {
			d.minority = append(d.minority, d.sides[digest]...)
		}
	}
	return d
}

func outvoted() model.Finding {
	return model.Finding{Name: model.FindingDiffers, Severity: model.Hard,
		What: "its records differ from those of the majority", Remedy: store.ResyncHint}
}

func undecided(members map[string]model.Member, d tally) model.Finding {
	var sides []string
	for _, ids := range d.sides {
		names := []string{}
		for _, id := range ids {
			names = append(names, members[id].Name)
		}
		natural.Sort(names)
		sides = append(sides, strings.Join(names, ", "))
	}
	slices.Sort(sides)
	return model.Finding{Name: model.FindingDiffers, Severity: model.Hard,
		What:   "the members' records differ, and no majority agrees: " + strings.Join(sides, " against "),
		Remedy: "decide which records are right (`--via NAME` reads from one member), and transfer leadership to a member that has them (`theseus system ha transfer NAME`); only then, on each of the others, one at a time, " + store.ResyncHint}
}
