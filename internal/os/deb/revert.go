package deb

import (
	"cmp"
	"maps"
	"slices"
)

// Tied returns the packages that cannot go back without the rest of the host, each with a reason. host holds the installed
// packages, and back the old versions of some of them under the same keys; the zero Package stands for a removal. stay has
// the keys of the packages that were updated with them, and do not go back.
func Tied(host, back map[string]Package, stay []string) map[string]string {
	back, stay = maps.Clone(back), slices.Clone(stay)
	tied := map[string]string{}
	for {
		found := ties(host, back, stay)
		if len(found) == 0 {
			return tied
		}
		for _, key := range slices.Sorted(maps.Keys(found)) {
			tied[key] = found[key]
			stay = append(stay, key)
			delete(back, key)
		}
	}
}

// ties returns those results of Tied that follow from no other.
func ties(host, back map[string]Package, stay []string) map[string]string {
	found := map[string]string{}
	tie := func(key, why string) { found[key] = cmp.Or(found[key], why) }
	for _, other := range stay {
		for key := range back {
			if host[key].source() == host[other].source() {
				tie(key, "built with "+other+", which stays")
			}
		}
	}
	after := maps.Clone(host)
	maps.Copy(after, back)
	all := set(slices.Collect(maps.Values(after)))
	for _, key := range slices.Sorted(maps.Keys(after)) {
		p := after[key]
		_, goesBack := back[key]
		for _, r := range relations(p.Depends) {
			if goesBack && !all.meets(p, r) {
				tie(key, "the old version needs "+r.String())
			}
			for other := range back {
				if !goesBack && slices.ContainsFunc(r.Possibilities, host[other].is) && !all.meets(p, r) {
					tie(other, "needed by "+p.String())
				}
			}
		}
		for _, r := range relations(p.Breaks) {
			for other, q := range after {
				_, otherGoesBack := back[other]
				switch {
				case goesBack == otherGoesBack || p.Name == q.Name || !slices.ContainsFunc(r.Possibilities, q.is):
				case goesBack:
					tie(key, "the old version breaks "+q.String())
				default:
					tie(other, p.String()+" breaks the old version")
				}
			}
		}
	}
	return found
}
