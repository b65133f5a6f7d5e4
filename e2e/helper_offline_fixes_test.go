package e2e

import (
	"compress/gzip"
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The update is shaped like a kernel's: it needs a package that no host has.
func checkPackageForHosts(t *testing.T, l hostLab) {
	var changelog strings.Builder
	packer := gzip.NewWriter(&changelog)
	fmt.Fprint(packer, "notes (1.4.1) stable; urgency=high\n  * CVE-2026-100{1,2,3,4}\nnotes (1.4.0) stable; urgency=low\n  * CVE-2025-1000\n")
	check(t, packer.Close())
	image := lab.Deb{Name: "notes-image-2", Version: "1.4.1"}
	l.publish(image, lab.Deb{Name: "notes", Version: "1.4.1", Depends: image.Name,
		Files: map[string]string{"/usr/share/doc/notes/changelog.gz": changelog.String()}})
	const brief = "notes: CVE-2026-1001, CVE-2026-1002, CVE-2026-1003 and 1 more"
	wantWords(t, l.theseus(0, "host patch --dry-run"), brief, "not a scan")

	l.awaitOn(l.Hosts[0], `theseus host list -o json > hosts.json; test $(grep -c CVE-2026-1004 hosts.json) = 3`)
	t.Log(l.on(l.Hosts[0], "cp packages.key.pub /share; theseus package build --for hosts.json --key packages.key -o /share/for.zip 2>&1"))
	l.onEach("rm /etc/apt/sources.list /var/lib/theseus-patch/fixes.json; theseus host enable --trusted-key /share/packages.key.pub")
	l.theseus(0, patchNow+" "+l.shared("for.zip"))
	l.wantVersions(image.Name, everywhere(image.Version))
	wantWords(t, fmt.Sprint(l.receipt().Members[0].Host.Fixes), "CVE-2026-1004")
	wantWords(t, l.theseus(0, "run receipt"), brief)
	l.onEach("echo '" + lab.RepositorySource + "' > /etc/apt/sources.list")
}
