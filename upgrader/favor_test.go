package upgrader

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestFavored_LargeCluster(t *testing.T) {
	patch := model.Archive{Hosts: &model.HostRun{}}
	for want, up := range map[string]model.Upgrade{
		"abcd": {Phase: model.PhaseChecking},
		"":     {Phase: model.PhaseChecking, Archive: patch},
		"abt":  {Phase: model.PhaseRolling, Turn: &model.Turn{Member: "b"}},
		"jk":   {Phase: model.PhaseRolling, Turn: &model.Turn{Member: "p"}, MoreTurns: []model.Turn{{Member: "k"}}},
		"bk":   {Phase: model.PhaseRolling, Archive: patch, Turn: &model.Turn{Member: "b"}, MoreTurns: []model.Turn{{Member: "k"}}},
	} {
		up.Runs = 1
		for _, id := range "abcdefghijklmnopqrst" {
			up.Members = append(up.Members, model.Progress{ID: string(id)})
		}
		if up.TurnOf("p") != nil {
			up.Member("p").Step = model.StepProbation
		}
		if got := strings.Join(slices.Sorted(slices.Values(favored(&up))), ""); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
