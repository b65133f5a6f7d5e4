package drive

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// electorate is a Cluster that implements only Voters.
type electorate struct {
	nodetest.NoCluster
	voters []string
}

func (e electorate) Voters() []string { return e.voters }

// Whatever the digests are, a majority of the voters stays in service, and those voters have the same digest.
func TestCompare_OnlyMinorityLeavesService(t *testing.T) {
	for seed := range uint64(5000) {
		roll := rand.New(rand.NewPCG(seed, 0))
		p := ledger.Picture{Members: map[string]model.Member{}}
		digests := map[string]recordsDigest{}
		voters, all := roll.IntN(7)+1, 0
		for all = range voters + roll.IntN(4) {
			id := fmt.Sprint("n", all)
			p.Members[id] = model.Member{ID: id, Name: id}
			if roll.IntN(5) > 0 {
				digests[id] = recordsDigest{Digest: fmt.Sprint("d", roll.IntN(3)), Scheme: 1 + roll.IntN(8)/7, Image: fmt.Sprint(roll.IntN(8) / 7)}
			}
		}
		e := electorate{}
		for i := range voters {
			e.voters = append(e.voters, fmt.Sprint("n", i))
		}
		c := &Comparer{Node: &node.Node{Cluster: e}}
		r := c.judge(p, 1, digests)
		stay, opinions := 0, map[string]bool{}
		for _, id := range e.voters {
			if _, out := r.Outvoted[id]; !out {
				stay++
			}
		}
		for id := range r.Outvoted {
			for other, d := range digests {
				if _, out := r.Outvoted[other]; !out && d.Scheme == digests[id].Scheme && d.Image == digests[id].Image {
					opinions[d.Digest] = true
				}
			}
		}
		if stay <= voters/2 || len(opinions) > 1 {
			t.Fatalf("seed %d: of %d voters with %v, out are %v", seed, voters, digests, slices.Collect(maps.Keys(r.Outvoted)))
		}
	}
}
