//go:build thorough

package e2e

import (
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// adoptRecipe adopts a service, in place of its registration if it has one. The package, /share/build/service.zip, has
// the newest builds of debs, and the recipe that `service init` writes on the first host. edit runs before the build.
func (l productionLab) adoptRecipe(recipe, edit string, debs ...string) {
	l.t.Helper()
	check(l.t, os.MkdirAll(l.shared("build"), 0o755))
	if len(debs) > 0 {
		must[string](l.t)(lab.Output(testContext(l.t), l.shared("build"), l.aptEnv(), "apt-get", append([]string{"download"}, debs...)...))
		edit += "\nversion=$(dpkg-deb --field " + debs[0] + `_*.deb Version | sed -E 's/^[0-9]+://; s/[-+~].*//')
			sed -i "s/^version: .*/version: $version/; /^from: /d" ` + recipe + ".yaml"
	}
	l.on(l.Hosts[0], "cd /share/build; cp ~/packages.key.pub .; theseus service init "+recipe+"\n"+edit+"\ntheseus package build "+recipe+".yaml --key ~/packages.key -o service.zip")
	l.setUp("[ ! -e /etc/theseus/services/" + recipe + ".yaml ] || theseus service release " + recipe + "\ntheseus service adopt /share/build/service.zip --trusted-key /share/build/packages.key.pub --yes")
	awaitAnswer(l.hostLab, "/api/v3/services/"+recipe, func(s model.Service) bool { // the members report the adoption a moment later
		return !slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Registered })
	})
	l.awaitHealthy(recipe)
}

// upgradeAdopted upgrades to the package of adoptRecipe, and checks that this restarts a unit.
func (l productionLab) upgradeAdopted(unit string, options ...string) {
	l.t.Helper()
	before := l.starts(unit)
	l.theseus(0, "system upgrade "+l.shared("build/service.zip")+" --probation 1s --soak 0s "+strings.Join(options, " "))
	l.wantRestarted(unit, before)
}
