package recipe

import (
	"strings"

	"github.com/theseusd/theseus/model/manifest"
)

// StopLaterKey is set in the environment of a drain that will run once more, as the first step of the stop.
const StopLaterKey = "THESEUS_STOP_LATER"

// DrainLimits is a command of a recipe that steers a balancer. It prints a warning if the drain cannot do that on this host.
const DrainLimits = "drain-limits"

// DrainsAtStop reports whether a manifest's drain turns clients away without their balancer's knowledge. Only the stop may do that.
func DrainsAtStop(m manifest.Service) bool {
	return strings.Contains(m.Commands[manifest.Drain], Call+"pgbouncer drain")
}

// SteersBalancer reports whether balancers ask a recipe's service about the whole host, even if they send the clients to a
// proxy in front of it. The drain of such a recipe only changes that answer.
func SteersBalancer(recipe string) bool { return recipe == "patroni" }
