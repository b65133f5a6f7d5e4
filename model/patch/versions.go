package patch

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

func (answers) Checked(up *model.Upgrade, members map[string]model.Member) string {
	untried := UntriedText(Untried(up.Options, up.Members), Few)
	return strings.Trim(Differences(up.Members, members)+"; "+untried, "; ")
}

// Differences names the packages that would be installed in different versions on different hosts, or returns
// "".
func Differences(rows []model.Progress, members map[string]model.Member) string {
	hosts := map[string]map[string]string{} // the first host found, by package and version
	for _, row := range rows {
		for _, p := range cmp.Or(row.Host, &model.HostWork{}).Packages {
			if hosts[p.Name] == nil {
				hosts[p.Name] = map[string]string{}
			}
			hosts[p.Name][p.To] = cmp.Or(hosts[p.Name][p.To], members[row.ID].Name)
		}
	}
	var found []string
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		var versions []string
		for _, version := range slices.Sorted(maps.Keys(hosts[name])) {
			versions = append(versions, version+" on "+hosts[name][version])
		}
		if len(versions) > 1 {
			found = append(found, name+" ("+strings.Join(versions, ", ")+")")
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "the hosts get different versions of " + natural.List(found, Few)
}

// Untried returns the versions that other hosts get and no first host gets, as "NAME VERSION".
func Untried(o model.Options, rows []model.Progress) []string {
	if len(o.First) == 0 {
		return nil
	}
	tried := map[string]bool{}
	for _, row := range rows {
		first := slices.Contains(o.First, row.ID)
		for _, one := range cmp.Or(row.Host, &model.HostWork{}).Packages {
			version := one.Name + " " + one.To
			tried[version] = tried[version] || first
		}
	}
	maps.DeleteFunc(tried, func(_ string, tried bool) bool { return tried })
	return slices.Sorted(maps.Keys(tried))
}

// UntriedText describes at most limit of the versions from Untried, or returns "" if there are none.
func UntriedText(versions []string, limit int) string {
	if len(versions) == 0 {
		return ""
	}
	return "no first host tries these versions in this run, so they may have to wait: " + natural.List(versions, limit)
}

// NotAdmitted names a few updates that a host has left out, with their reasons.
func NotAdmitted(updates []model.JudgedUpdate) string {
	var all []string
	for _, u := range updates {
		all = append(all, u.Source+" "+u.Version+" ("+cmp.Or(u.Why, string(u.State))+")")
	}
	return natural.List(all, Few)
}
