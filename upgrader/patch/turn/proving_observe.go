package turn

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// observe compares the host with its record.
func (k *ProofKeeper) observe(ctx context.Context, d *draft) error {
	s, err := k.System.Status(ctx)
	if err != nil {
		return err
	}
	h := &d.Host
	isNew := len(h.Packages) == 0
	switch {
	case len(s.Installed) == 0 && isNew: // the rule knows that state
		return nil
	case len(s.Installed) == 0:
		return errors.New(cmp.Or(s.Unknown, "the package manager lists none"))
	case len(s.Installed) > patch.ProofPackageLimit:
		return model.Problemf(model.Refused, "it has more than %d, which is the limit: remove some, or patch it without --first",
			patch.ProofPackageLimit)
	}
	if h.Platform != patch.Platform(s.Platform) { // the time on another release proves nothing
		*h = patch.Proof{Revision: h.Revision, Platform: patch.Platform(s.Platform)}
	}
	sources := k.PackageSources(ctx)
	changed, dropped := h.Observe(patch.Sight{Installed: s.Installed, Sources: sources, OldCode: unusedCode(s),
		At: ledger.Stamp(), Received: d.received})
	if isNew {
		if err := k.adoptLevel10(d, s); err != nil {
			return err
		}
	}
	h.Advance(d.clocks)
	h.Offers = d.offers(s, sources)
	var down string
	if s.Enabled {
		down, err = k.baselines.NoteUnits(ctx, changed && d.isFirst)
	}
	h.Down = ""
	if err != nil || !d.isFirst {
		return err
	}
	lost, err := k.baselines.LeftLosses(ctx)
	h.Down = cmp.Or(down, lost)
	d.Withhold = d.entriesFor(dropped, sources, k.Self.Name)
	return err
}

// unusedCode names the packages that the host has yet to boot, or that a registered service runs in an old version.
func unusedCode(s model.HostStatus) []string {
	names := slices.Collect(maps.Values(s.Replaced))
	for _, name := range s.OldCode {
		if system.IsBooted(name) {
			names = append(names, name)
		}
	}
	return names
}

// offers returns the updates that open runs have downloaded, the others that are pending, and those that missed runs have left.
func (d *draft) offers(s model.HostStatus, sources map[string]string) (all []patch.Offer) {
	add := func(o patch.Offer) {
		known := slices.ContainsFunc(all, func(other patch.Offer) bool { return other.Is(o.Update) })
		if !known && d.Host.Lacks(o.Update) && len(all) < patch.OfferLimit {
			all = append(all, o)
		}
	}
	for _, up := range d.Runs {
		if !FollowsProofs(up, d.Member) {
			continue
		}
		for _, u := range PlannedUpdates(up, d.Member) {
			o := d.Host.Offer(asListed(u, s), up.Started)
			if patch.Purpose(up) == model.PatchRegular && up.Member(d.Member).Step == model.StepWaiting {
				o.Kept = patch.Download{Run: up.RunID(), Schedule: up.Archive.Hosts.Scheduled.Schedule}
			}
			add(o)
		}
	}
	byReason := map[string][]model.PackageChange{} // a package may be listed twice, for two versions
	for _, one := range s.Packages {
		byReason[one.LeftOut] = append(byReason[one.LeftOut], one)
	}
	delete(byReason, system.LeftOutSelf)
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		for _, u := range patch.GroupUpdates(byReason[reason], sources) {
			o := d.Host.Offer(u, ledger.Stamp())
			o.Withdrawn = false
			add(o)
		}
	}
	kept := d.Host.KeptRuns()
	for _, o := range d.Host.Offers {
		if s.Unknown != "" {
			add(o)
		} else if slices.Contains(kept, o.Kept.Run) && !o.Withdrawn && !d.withholds(o.Update, sources) {
			o.Gone = true
			o.Update = asListed(o.Update, s)
			add(o)
		}
	}
	return all
}

// asListed gives a downloaded update the host's present reasons to leave it out, such as a new hold or a withheld dependency.
func asListed(u patch.Update, s model.HostStatus) patch.Update {
	u.Binaries = slices.Clone(u.Binaries)
	for i, one := range u.Binaries {
		u.Binaries[i].LeftOut = ""
		for _, listed := range s.Packages {
			if listed.Name == one.Name && listed.To == one.To {
				u.Binaries[i].LeftOut = listed.LeftOut
			}
		}
	}
	return u
}

// entriesFor returns the entries that withhold the updates which another tool has taken back, unless they have one. That of
// a failure does not count, since it ends when another suspect is found.
func (d *draft) entriesFor(dropped []model.PackageChange, sources map[string]string, name string) (all []model.Withheld) {
	var lasting []model.PackageVersion
	for _, w := range d.withheld {
		if w.Run == "" {
			lasting = append(lasting, w.PackageVersion)
		}
	}
	for _, u := range patch.GroupUpdates(dropped, sources) {
		if len(patch.WithheldNames(u.Binaries, lasting, sources)) > 0 {
			continue
		}
		for _, one := range patch.WithheldFor(u.Binaries, sources) {
			all = append(all, model.Withheld{PackageVersion: one, Reason: patch.ShortReason("another tool has downgraded it on " + name)})
		}
	}
	return all
}

func (d *draft) withholds(u patch.Update, sources map[string]string) bool {
	return len(patch.WithheldNames(u.Binaries, patch.WithheldVersions(d.withheld), sources)) > 0
}
