package cluster

import "github.com/theseusd/theseus/cluster/consensus"

// This file chooses the few members that every member may ask. If all members asked all others, the
// handshakes of a large cluster would keep its voters from holding an election.

// observers is the most observers on the panel.
const observers = 8

// PanelOf returns the voters and the first observers, without the member self.
func PanelOf(servers []consensus.Server, self string) (panel []consensus.Server) {
	seen := 0
	for _, s := range servers {
		if !s.Voter {
			seen++
		}
		if s.ID != self && (s.Voter || seen <= observers) {
			panel = append(panel, s)
		}
	}
	return panel
}
