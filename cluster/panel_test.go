package cluster

import (
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cluster/consensus"
)

func TestOf_LargeCluster(t *testing.T) {
	var servers []consensus.Server
	for i := range 100 {
		servers = append(servers, consensus.Server{ID: strconv.Itoa(i), Voter: i < 2 || i == 99})
	}
	for self, want := range map[string]string{"0": "1 2 3 4 5 6 7 8 9 99", "5": "0 1 2 3 4 6 7 8 9 99", "50": "0 1 2 3 4 5 6 7 8 9 99"} {
		var ids []string
		for _, s := range panelOf(servers, self) {
			ids = append(ids, s.ID)
		}
		if got := strings.Join(ids, " "); got != want {
			t.Errorf("member %s: got %s, want %s", self, got, want)
		}
	}
}
