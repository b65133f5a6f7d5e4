package installer

import (
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// packageFailure matches the errors of dpkg and dnf that are the fault of one package, and captures its name. A full disk
// and an unconfigured dependency are not. apt may put a number before the name of a deb.
var packageFailure = lazyregexp.New(`(?m)^dpkg: error processing .*\n (?:installed|new|old) (\S+) package .*script subprocess|` +
	`^dpkg: error processing archive \S*/((?:\d+-)?([^/_\s]+))_\S+ .*\n trying to overwrite|` +
	`^Error in [A-Z]+ scriptlet in rpm package (\S+)`)

// FailedPackages returns those of the named packages that have made an installation fail.
func FailedPackages(p pkgmgr.Patch, names []string) []string {
	if p.Succeeded() {
		return nil
	}
	attempts := strings.Split(disk.ReadText(p.File("install.log")), logDivider)
	failed := map[string]bool{}
	for _, m := range packageFailure.FindAllStringSubmatch(attempts[len(attempts)-1], -1) {
		for _, name := range m[1:] {
			failed[system.BareName(name)] = true
		}
	}
	return lists.Without(names, func(name string) bool { return !failed[system.BareName(name)] })
}
