package patch

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// maxOnly limits the packages that an operator names for one patch. Every host is asked about each.
const maxOnly = 64

// checkOnly refuses a patch of named packages unless some host has each of them. A misspelt name would fix nothing.
func (s *Service) checkOnly(ctx context.Context, p ledger.Picture, order model.HostRun) error {
	switch {
	case len(order.Packages) == 0 || order.Scheduled != nil:
		return nil
	case order.Offline:
		return model.Problemf(model.Malformed, "--only cannot select from a package of debs: build one with only those debs")
	case order.Security:
		return model.Problemf(model.Malformed, "--only and --security both select the updates: leave one out")
	case len(order.Packages) > maxOnly:
		return model.Problemf(model.Malformed, "--only takes at most %d packages: name their source packages, or use --security", maxOnly)
	}
	for _, name := range order.Packages {
		if err := patch.CheckWithheld(model.PackageVersion{Package: name}); err != nil {
			return err
		}
		found, err := s.findPackage(ctx, p, name)
		if err != nil {
			return model.Problemf(model.Refused, "--only: %v", err)
		}
		if found.New {
			return model.Problemf(model.Refused, "--only: no host has the package %s yet: name the installed one whose update brings it", name)
		}
	}
	return nil
}
