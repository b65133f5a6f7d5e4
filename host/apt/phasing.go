package apt

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
)

// isPhased reports whether the candidate is released to only a share of all machines.
func (p Policy) isPhased() bool {
	return slices.ContainsFunc(p.builds, func(b build) bool { return b.version == p.Candidate && b.phased })
}

// isHalted reports whether the distribution has stopped the release of a candidate. A security archive phases nothing.
func (all indexes) isHalted(p Policy) (halted bool) {
	for _, b := range p.builds {
		if b.version != p.Candidate {
			continue
		}
		if all[b.source].isSecurity() {
			return false
		}
		halted = halted || b.halted
	}
	return halted && p.Candidate != p.Installed
}

// skipHalted rules out the halted candidates of some packages, so that apt takes the versions below them. apt itself ignores
// phasing, even at 0%, if a security fix lies between the installed version and the candidate.
//
// It returns the policies that result, and whether it has ruled out a version.
func (v *view) skipHalted(ctx context.Context, changes []model.PackageChange) (policies map[string]Policy, skipped bool, err error) {
	for {
		if policies, err = ReadPolicies(ctx, v.options, system.NamesOf(changes)); err != nil {
			return nil, false, err
		}
		var pins []string
		for _, name := range slices.Sorted(maps.Keys(policies)) {
			pin := refusingPin(name, "version "+policies[name].Candidate)
			if v.indexes.isHalted(policies[name]) && !slices.Contains(v.pins, pin) {
				pins = append(pins, pin)
			}
		}
		if len(pins) == 0 {
			return policies, skipped, nil
		}
		if err := v.addPins(ctx, pins); err != nil {
			return nil, false, fmt.Errorf("keep the halted updates out: %w", err)
		}
		skipped = true
	}
}

// simulateUpgrade is SimulateUpgrade without the halted versions. They stay out of the view.
func (v *view) simulateUpgrade(ctx context.Context) (t pkgmgr.Transaction, err error) {
	for again := true; again; {
		if t, err = SimulateUpgrade(ctx, v.options); err != nil || len(t.Changes) == 0 {
			return t, err
		}
		if _, again, err = v.skipHalted(ctx, t.Changes); err != nil {
			return t, err
		}
	}
	return t, nil
}

// SimulateRelease is SimulateUpgrade without the versions whose release is halted.
func SimulateRelease(ctx context.Context, options []string) (pkgmgr.Transaction, error) {
	all, err := readIndexes(ctx, options)
	if err != nil {
		return pkgmgr.Transaction{}, err
	}
	v := &view{indexes: all, options: options}
	defer v.close()
	return v.simulateUpgrade(ctx)
}
