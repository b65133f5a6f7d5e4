package fsm

import "github.com/theseusd/theseus/model"

// This file keeps typed waits, and the proposer's verdicts about suspects, out of a cluster below ServingLevel.

func gateWaits(set bool, field string, cluster model.Cluster) error {
	if !set {
		return nil
	}
	return op{level: ServingLevel}.gate("the field "+field, cluster)
}

func (c HostState) gate(cluster model.Cluster) error {
	return gateWaits(c.State != nil && c.State.Wait != nil, "wait", cluster)
}

func explainsBakes(b *model.Blame) bool { return b != nil && b.Explains != nil }
