package installer

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
)

func TestRealApt_OtherRelease(t *testing.T) {
	const next = "trixie"
	lib := update("lib", next)
	both := update("lib", inSecurity, build{"lib", "3", next + "-security", ""})
	onRealHosts(t, apt.Manager{}, map[string]story{
		"left out":        {builds: update("db", inMain, lib...), want: "[db=2] [lib]", pending: "lib 1 2 false from another release"},
		"own fix":         {builds: both, way: security, meanwhile: ":", want: "[lib=2!] [lib]", check: "dpkg -s lib | grep 'Version: 2'"},
		"pinned":          {builds: update("db", next, lib...), setUp: pinCommand("lib", "release n="+next, 500), want: "[lib=2] [db]"},
		"all pinned":      {builds: lib, setUp: pinCommand("*", "release n="+next, 900), want: "[] [lib]"},
		"pinned low":      {builds: lib, setUp: pinCommand("*", "release n="+next, 50), want: "[] []"},
		"default release": {builds: lib, setUp: strings.Replace(setDefaultRelease, inMain, next, 1), want: "[] [lib]"},
		"dependency": {builds: []build{{"app", "1", "", ""}, {"app", "2", inMain, "Depends: new"}, {"new", "1", next, ""}},
			want: "[] [app]"},
		"in both":       {builds: append(update("lib", next), build{"lib", "2", inMain, ""}), want: "[lib=2] []"},
		"backport":      {builds: update("lib", inBackports), setUp: pinCommand("*", "release n="+inBackports, 500), want: "[lib=2] []"},
		"vendor":        {builds: lib, setUp: "sed -i s/Debian/Vendor/ /var/repo/trixie/Release", want: "[lib=2] []"},
		"mirror's name": {builds: update("lib", "production"), want: "[lib=2] []"},
		"future name":   {builds: update("lib", "zurg"), setUp: "echo 'Version: 17.0' >>/var/repo/zurg/Release", want: "[] [lib]"},
	}, playOnDebian)
}

func TestRealApt_StoppedMirror(t *testing.T) {
	const renew = `sed -i "s/^Date.*/Date: $(date -Ru)/" /var/repo/bookworm-security/Release;`
	onRealHosts(t, apt.Manager{}, map[string]story{
		"security":     {want: "bookworm-security is of 2024-01-01"},
		"main at rest": {setUp: renew},
		"stable":       {setUp: renew + "sed -i 's/^Suite.*/Suite: stable/' /var/repo/bookworm/Release;", want: "stable is of 2024-01-01"},
	}, func(h *realHost, s story) {
		h.debian(update("lib", inMain))
		h.sh(s.setUp + "apt-get update")
		updates, err := apt.Manager{}.Pending(h.Context(), h.config)
		h.Check(err)
		h.Says(pkgmgr.Stopped(updates.Archives, time.Now()), s.want)
	})
}
