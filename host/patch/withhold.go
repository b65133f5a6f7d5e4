package patch

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Withhold implements host.System.Withhold for a current root helper.
func (l Local) Withhold(ctx context.Context, run string, list []model.PackageVersion) error {
	c, err := l.hostConfig()
	if err != nil {
		return err
	}
	if most := 2 * patch.Limit; len(list) > most { // a search or a catch-up adds the updates that it does not want
		return host.Refused("a host withholds at most %d versions", most)
	}
	for _, one := range list {
		if err := patch.CheckWithheld(one); err != nil {
			return err
		}
	}
	if run != "" {
		return l.withholdFrom(ctx, run, list)
	}
	if err := makePatchDir(); err != nil {
		return err
	}
	if err := disk.WriteJSON(pkgmgr.WithheldFile, list); err != nil {
		return err
	}
	renewBars(ctx, c) // a patch does not need them; Status tries again, and reports a failure
	return nil
}

func (l Local) withholdFrom(ctx context.Context, run string, list []model.PackageVersion) error {
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	p := l.patch(run)
	if p.Begun() || p.IsUndo() {
		return nil
	}
	f, err := disk.ReadOptional[host.Frozen](frozenFile(p)) // Needs and Patch refuse a missing list
	if err != nil {
		return err
	}
	builds, err := p.Builds()
	if err != nil {
		return err
	}
	names, err := pkgmgr.WithheldBy(ctx, p.Manager, builds, list, f.Packages)
	if err != nil {
		return err
	}
	return p.AddWithheld(names)
}

// addLeftOut adds the withheld updates to n, and those that have left the frozen list.
func addLeftOut(n *host.Needs, p pkgmgr.Patch, f host.Frozen) {
	n.Blocked = p.Blocked(f.Packages)
	frozen := system.NamesOf(f.Packages)
	var late bool
	for _, name := range p.Withheld() {
		if slices.Contains(n.Blocked, name) || slices.Contains(f.LeftOut, name) {
			n.Withheld = append(n.Withheld, name)
		}
		late = late || slices.Contains(frozen, name)
	}
	if barred := p.Barred(); len(barred) > 0 {
		n.Warnings = append(n.Warnings, "the update of "+natural.List(barred, 5)+
			" is left out, because it was held, pinned or excluded, or lost its source, after the patch had started")
	} else if len(n.Blocked) > 0 && !late {
		n.Warnings = append(n.Warnings, "the update of "+natural.List(n.Blocked, 5)+
			" is left out, because the package manager keeps it back since the host's packages or locks have changed: patch again")
	}
}
