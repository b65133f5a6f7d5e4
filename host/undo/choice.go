package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
)

// Choice is the subject of an undo. The zero Choice is the host's last patch.
type Choice struct {
	Patch string     `json:"patch,omitempty"` // the ID of a patch, with all its installations
	Turn  string     `json:"turn,omitempty"`  // the ID of the run that has installed last, without the rest of its patch
	Round host.Round `json:"round,omitzero"`
}

// read returns the way back from the chosen installations, and the host's packages. That is nil if there is nothing to compare it with.
func (choice Choice) read(ctx context.Context, c system.Config) (k Kept, now database, err error) {
	all, patch, err := choice.installations()
	first := slices.IndexFunc(all, func(k Kept) bool { return k.belongsTo(patch) })
	if err != nil || first < 0 {
		return Kept{}, nil, err
	}
	var packages []keptPackage
	for _, k := range all {
		k.applyDoubts(c)
		if k.belongsTo(patch) {
			packages = append(packages, k.Packages...)
		}
	}
	k = all[first]
	k.Choice = choice
	if now, err = openDatabase(ctx, c, packages); err != nil || now == nil {
		return k, nil, err
	}
	kept := lists.Without(all, func(k Kept) bool { return !k.belongsTo(patch) || k.Copied.IsZero() })
	if len(kept) > 0 {
		newest, oldest := kept[0], kept[len(kept)-1]
		k = Kept{Run: newest.Run, Copied: newest.Copied, Dir: newest.Dir,
			Units: oldest.Units, Begun: oldest.Begun, Patch: patch, Choice: choice}
	}
	k.Packages = merged(all, patch, now)
	return k, now, nil
}

// installations returns those that matter for the choice, the newest first, and the ID of the chosen patch.
func (choice Choice) installations() (all []Kept, patch string, err error) {
	if choice.Turn != "" {
		k, err := LastKept()
		if err == nil && k.Run != choice.Turn {
			err = fmt.Errorf("%s does not have the old versions of this patch", KeptDir)
		}
		return []Kept{k}, k.patchID(), err
	}
	kept, err := readKept()
	if err != nil {
		return nil, "", err
	}
	history, err := readJSON[[]installation](historyFile)
	all = withGone(kept, history)
	if choice.Patch == "" {
		if len(kept) == 0 || kept[0].Dir != "" {
			return nil, "", nil
		}
		return all, kept[0].patchID(), err
	}
	if err != nil || len(all) == 0 || slices.ContainsFunc(all, func(k Kept) bool { return k.belongsTo(choice.Patch) }) {
		return all, choice.Patch, err
	}
	oldest := all[len(all)-1]
	incomplete := oldest.Patch == "" || len(history) == maxHistory
	if incomplete && choice.Patch < oldest.Run { // an ID begins with its time
		err = errors.New("the host's records begin after that patch, so it has none of its old versions: leave the host out")
	}
	return nil, "", err
}

// merged returns the packages of a patch, each with the version from before its first installation that is still in effect.
func merged(all []Kept, patch string, now database) []keptPackage {
	versions := now.versions() // as they were after k
	own := map[string]keptPackage{}
	changedBy := map[string]string{} // the patch of the next change that is in effect
	for _, k := range all {
		for _, one := range k.Packages {
			inEffect := versions.Has(one.PackageChange)
			later, known := own[one.Name]
			switch by := changedBy[one.Name]; {
			case !k.belongsTo(patch):
			case by != "" && by != patch:
				if !known && versions[one.Name] != one.From {
					one.Stays = "changed again by a later patch"
					own[one.Name] = one
				}
			case by == patch && inEffect:
				one.To = later.To
				one.Stays = cmp.Or(later.Stays, one.Stays)
				own[one.Name] = one
			case inEffect || !known:
				own[one.Name] = one
			}
			if !inEffect {
				continue
			}
			versions[one.Name] = one.From
			if !k.belongsTo(patch) {
				changedBy[one.Name] = k.patchID()
			} else if changedBy[one.Name] == "" {
				changedBy[one.Name] = patch
			}
		}
	}
	return slices.SortedFunc(maps.Values(own), func(a, b keptPackage) int { return strings.Compare(a.Name, b.Name) })
}

// limitToRound drops the packages that could go back, and are not a part of the chosen round.
func (k *Kept) limitToRound(ctx context.Context, now database) error {
	r := k.Choice.Round
	if r.IsZero() {
		return nil
	}
	var needed, optional, stay []string
	for _, one := range k.going() {
		switch {
		case !now.finished(one.Name), slices.Contains(r.Only, one.Name):
			needed = append(needed, one.Name)
		case slices.Contains(r.Spare, one.Name):
			stay = append(stay, one.Name)
		case system.IsNew(one.PackageChange) && now.wantedBy(r.Only, one.Name): // it goes unless a package that stays needs it
		case len(r.Only) > 0:
			optional = append(optional, one.Name)
		}
	}
	optional = slices.DeleteFunc(optional, func(name string) bool { // this only saves questions
		return slices.ContainsFunc(needed, func(other string) bool { return now.source(other) == now.source(name) })
	})
	stay, err := k.mostThatCanStay(ctx, now, stay, optional, needed)
	if err != nil {
		return err
	}
	going, err := k.goingWithout(ctx, now, stay)
	if err != nil {
		return err
	}
	k.Packages = slices.DeleteFunc(k.Packages, func(one keptPackage) bool { return one.Stays == "" && !going[one.Name] })
	return nil
}

// mostThatCanStay adds those of optional to stay that keep none of needed from going back.
func (k Kept) mostThatCanStay(ctx context.Context, now database, stay, optional, needed []string) ([]string, error) {
	all := slices.Concat(stay, optional)
	going, err := k.goingWithout(ctx, now, all)
	switch {
	case err != nil:
		return nil, err
	case !slices.ContainsFunc(needed, func(name string) bool { return !going[name] }):
		return all, nil
	case len(optional) <= 1:
		return stay, nil
	}
	half := len(optional) / 2
	if stay, err = k.mostThatCanStay(ctx, now, stay, optional[:half], needed); err != nil {
		return nil, err
	}
	return k.mostThatCanStay(ctx, now, stay, optional[half:], needed)
}

// goingWithout returns the packages that can go back if some others stay.
func (k Kept) goingWithout(ctx context.Context, now database, stay []string) (map[string]bool, error) {
	k.Packages = slices.Clone(k.Packages)
	for _, one := range k.going() {
		if slices.Contains(stay, one.Name) {
			one.Stays = "not in this round"
		}
	}
	if err := now.tie(ctx, k); err != nil {
		return nil, err
	}
	going := map[string]bool{}
	for _, one := range k.going() {
		going[one.Name] = true
	}
	return going, nil
}

func (all entries) wantedBy(packages []string, name string) bool {
	return slices.ContainsFunc(packages, func(other string) bool {
		relations := all[other].Depends + "," + all[other].Field("Recommends")
		return slices.Contains(strings.FieldsFunc(relations, func(r rune) bool { return strings.ContainsRune(" ,|:(", r) }), name)
	})
}
