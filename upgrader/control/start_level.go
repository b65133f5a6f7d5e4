package control

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// protocolLevel names the finding for a run option that the cluster's level does not have.
const protocolLevel = "protocol-level"

func canSoak(c model.Cluster) bool { return fsm.Gate(fsm.OpUpgradeSoak, c) == nil }

// atLevel adapts the options to the cluster's protocol level. If the level does not support a soak, the
// default soak is dropped and the upgrade completes at once, as it did in that release. An unsupported option
// that the operator set explicitly is refused.
func (o StartRequest) atLevel(c model.Cluster, up *model.Upgrade) (options model.Options, found []model.Finding) {
	options = o.Options
	refuse := func(name, remedy string) {
		found = append(found, preflight.Hard(protocolLevel,
			fmt.Sprintf("run option %s: the cluster is at protocol level %d, which does not support it", name, c.Level), remedy))
	}
	if options.Soak > 0 && !canSoak(c) {
		if o.has("soak") {
			refuse("soak", "use --hold instead, and `theseus system upgrade complete` when you are satisfied")
		}
		options.Soak = 0
	}
	if timetext.IsMonthly(options.Window) && c.Level < fsm.EstateLevel {
		refuse("window", "name days of the week only, until an upgrade of every member to this release is completed")
	}
	for _, name := range slices.Sorted(maps.Keys(option.Of(&options))) {
		option := option.Named(name)
		if name == model.OptionMaxUnavailable && kind.Of(up).RestartsMember {
			option.Level = fsm.ServingLevel // observers have had waves since then
		}
		if c.Level < option.Level {
			refuse(name, "leave it out; it is available once this upgrade is completed")
		}
	}
	return options, found
}
