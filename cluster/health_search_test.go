package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// fleet returns a configuration whose members 0 to 2 are the voters.
func fleet(size int) (servers []consensus.Server) {
	for i := range size {
		servers = append(servers, consensus.Server{ID: fmt.Sprint(i), Voter: i < 3})
	}
	return servers
}

func TestSearch_LoadIsBounded(t *testing.T) {
	for _, size := range []int{3, 10, 100, 1000} {
		servers, pings := fleet(size), map[string]int{}
		for _, self := range servers {
			for at := searchPause(servers, self.ID); at < time.Minute; at += searchPause(servers, self.ID) {
				for _, s := range searchTargets(servers, self.ID) {
					pings[s.ID]++
				}
			}
		}
		all := 0
		for _, n := range pings {
			all += n
		}
		if pings["0"] < size || pings["0"] > 60*60 || all > 4*60*60 {
			t.Errorf("%d members: in a minute a voter gets %d pings, and all members %d", size, pings["0"], all)
		}
		if last := servers[size-1].ID; size == 10 && pings[last] == 0 {
			t.Error("the last observer is never asked")
		}
	}
}

func TestSearch_VotersDoNotWait(t *testing.T) {
	if got := searchPause(fleet(1000), "0"); got != pingLimit {
		t.Errorf("got %s", got)
	}
}
