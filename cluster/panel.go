package cluster

import "github.com/theseusd/theseus/cluster/consensus"

// This file chooses the few members that every member may ask. If all members asked all others, the
// handshakes of a large cluster would keep its voters from holding an election.

// panelObservers is the most observers on the panel.
const panelObservers = 8

// panelOf returns the voters and the first observers, without the member self.
func panelOf(servers []consensus.Server, self string) (panel []consensus.Server) {
	seen := 0
	for _, s := range servers {
		if !s.Voter {
			seen++
		}
		if s.ID != self && (s.Voter || seen <= panelObservers) {
			panel = append(panel, s)
		}
	}
	return panel
}
