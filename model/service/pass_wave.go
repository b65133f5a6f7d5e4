package service

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// MaxUnavailable returns how many instances of a service may be down at once in the current run. A result of 1
// means that the hosts take their turns one at a time. The service "" is theseusd, of which only observers go together.
func MaxUnavailable(up *model.Upgrade, service string) int {
	if service == "" {
		return manifest.Unavailable(up.Options.More[model.OptionMaxUnavailable], len(up.Members))
	}
	b := up.Archive.Build(service)
	if b == nil || b.MaxUnavailable == "" || HasCommand(up, service, manifest.Leader) {
		return 1
	}
	hosts := 0
	for i := range up.Members {
		if up.Members[i].Service == service {
			hosts++
		}
	}
	limit := manifest.Unavailable(b.MaxUnavailable, hosts)
	if lowered, given := up.Options.More[model.OptionMaxUnavailable]; given {
		return min(limit, manifest.Unavailable(lowered, hosts))
	}
	return limit
}
