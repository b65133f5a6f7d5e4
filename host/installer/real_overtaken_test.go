package installer

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// overtaking is a patch of everything in inMain, which waits while an urgent patch installs the builds in inSecurity.
type overtaking struct {
	builds             []build
	installed, blocked string
	outstanding        int
}

func overtakings(needs func(name, version string) string) map[string]overtaking {
	app := build{"app", "1", "", ""}
	return map[string]overtaking{
		"newer": {builds: update("lib", inMain, update("app", inMain, build{"lib", "3", inSecurity, ""})...),
			installed: "app:2...lib:3", outstanding: 1},
		"same":    {builds: update("lib", inMain, build{"lib", "2", inSecurity, ""}), installed: "lib:2"},
		"between": {builds: update("lib", inSecurity, build{"lib", "3", inMain, ""}), installed: "lib:3", outstanding: 1},
		"newer dependency": {builds: []build{app, {"app", "2", inMain, needs("new", "1")}, {"new", "1", inMain, ""},
			{"app", "3", inSecurity, needs("new", "2")}, {"new", "2", inSecurity, ""}}, installed: "app:3...new:2"},
		"needs the older": {builds: update("lib", inMain, update("db", inMain, app, build{"app", "2", inMain, needs("lib", "2")},
			build{"lib", "3", inSecurity, ""})...), installed: "app:1...db:2...lib:3", blocked: "app", outstanding: 1},
	}
}

// overtake plays c. only makes one source the host's only one.
func (h *realHost) overtake(c overtaking, only func(source string)) {
	slow := h.patch
	only(inMain)
	frozen, _, err := h.freeze(everything)
	h.Check(err)
	only(inSecurity)
	h.patch.Dir = "/var/urgent"
	urgent, _, err := h.freeze(everything)
	h.Check(err)
	h.installExactly(urgent)

	only(inMain)
	if slow.Manager == (apt.Manager{}) { // the archive drops the frozen versions; dnf would not have copied those of a local one
		h.Files("-/var/repo/" + inMain)
	}
	h.patch = slow
	h.Check(Recheck(h.Context(), slow, h.config, frozen))
	outstanding, err := slow.Outstanding(h.Context(), frozen)
	h.Check(err)
	fakehost.Equal(h.Host, len(outstanding), c.outstanding)
	fakehost.Equal(h.Host, fmt.Sprint(slow.Blocked(frozen)), "["+c.blocked+"]")
	h.Says(h.install(frozen), "")
	h.Says(fmt.Sprint(h.installed()), c.installed)
}

func TestRealApt_Overtaken(t *testing.T) {
	cases := overtakings(func(name, version string) string { return "Depends: " + name + " (= " + version + ")" })
	onRealHosts(t, apt.Manager{}, cases, func(h *realHost, c overtaking) {
		h.debian(c.builds)
		h.overtake(c, func(source string) {
			h.Files("/etc/apt/sources.list=deb [trusted=yes] copy:/var/repo/" + source + " ./")
		})
	})
}

func TestRealDnf_Overtaken(t *testing.T) {
	cases := overtakings(func(name, version string) string { return "Requires: " + name + " = " + version })
	onRealHosts(t, dnf.Manager{}, cases, func(h *realHost, c overtaking) {
		h.redHat(c.builds)
		h.sh("mv /etc/yum.repos.d /var/repos")
		h.overtake(c, func(source string) {
			h.Files("-/etc/yum.repos.d", "/etc/yum.repos.d/one.repo="+h.Read("/var/repos/"+source+".repo"))
		})
	})
}
