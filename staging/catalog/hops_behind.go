package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// leftBehind explains one reason why there is no path to steps[0]: the hosts on the lowest version need an
// intermediate version from the catalog, but other hosts are already past that version. It returns nil in any
// other case.
func leftBehind(p Position, steps []Item) error {
	target := steps[0]
	for _, it := range steps[1:] {
		for _, s := range p.adopted(it) {
			lowest := slices.MinFunc(p.Services[s.Name], manifest.Compare)
			ahead := p.hostsWith(s.Name, func(v string) bool { return manifest.Lower(s.Version, v) })
			if ahead == "" || !manifest.Lower(lowest, s.Version) || manifest.MayFollow(s.Version, s.From, lowest) != nil {
				continue
			}
			behind := p.hostsWith(s.Name, func(v string) bool { return manifest.Lower(v, s.Version) })
			return &model.Problem{Kind: model.Refused, Messages: []string{
				fmt.Sprintf("there is no upgrade path to %s %s for %s: %s", target.Name, target.Version, behind, p.Refusal(target)),
				fmt.Sprintf("the catalog has %s, but a package is installed on every host, and that would downgrade %s", s.Version, ahead),
				fmt.Sprintf("on each host that is behind, run `theseus service release %s`, install a version that can be upgraded to %s, and run `theseus service adopt` again", s.Name, target.Version),
			}}
		}
	}
	return nil
}

// hostsWith lists the hosts of a service whose version matches, as in "n1 (1.5.0), n2 (1.5.1)".
func (p Position) hostsWith(service string, match func(version string) bool) string {
	const most = 5
	var all []string
	for i, name := range p.Hosts[service] {
		if v := p.Services[service][i]; match(v) {
			all = append(all, name+" ("+v+")")
		}
	}
	if len(all) > most {
		all = append(all[:most], fmt.Sprintf("%d more", len(all)-most))
	}
	return strings.Join(all, ", ")
}
