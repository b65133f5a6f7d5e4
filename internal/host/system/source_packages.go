package system

import (
	"context"
	"regexp"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Sources returns model.HostWork.Sources for changes. It knows only the packages that are installed.
func (p Patch) Sources(ctx context.Context, changes []model.PackageChange) (sources map[string]string) {
	installed := map[string]string{}
	if p.Manager == (apt{}) {
		for _, b := range parseBinaries(readText(dpkgStatus)) {
			installed[b.name] = b.source
		}
	} else if out, err := run(ctx, "rpm", "--query", "--all", "--queryformat", `%{NAME} %{SOURCERPM}\n`); err == nil { // they only sort a list
		installed = parseSourceRPMs(out)
	}
	for _, one := range changes {
		name, _, _ := strings.Cut(one.Name, ":")
		if source := installed[name]; source != "" && source != one.Name {
			if sources == nil {
				sources = map[string]string{}
			}
			sources[one.Name] = source
		}
	}
	return sources
}

var sourceRPM = regexp.MustCompile(`(?m)^(\S+) (\S+)-[^-\s]+-[^-\s]+\.rpm$`)

func parseSourceRPMs(text string) map[string]string {
	sources := map[string]string{}
	for _, m := range sourceRPM.FindAllStringSubmatch(text, -1) {
		sources[m[1]] = m[2]
	}
	return sources
}
