package control

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// protocolLevel names the finding for a run option that the cluster's level does not have.
const protocolLevel = "protocol-level"

// aboveLevel refuses the options that the cluster's protocol level does not have.
func aboveLevel(options model.Options, c model.Cluster) (found []model.Finding) {
	for _, name := range slices.Sorted(maps.Keys(option.Of(&options))) {
		if c.Level < option.Named(name).Level {
			found = append(found, preflight.Hard(protocolLevel,
				fmt.Sprintf("run option %s: the cluster is at protocol level %d, which does not support it", name, c.Level),
				"leave it out; it is available once this upgrade is completed"))
		}
	}
	return found
}
