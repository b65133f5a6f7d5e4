package installer

import (
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host/apt"
)

// variantApt stands in for an apt that takes packages in a variant of the architecture, and names its downloads after that.
// Debian's apt knows no variants.
const variantApt = `#!/bin/sh
rename() { for f in "$3"/*_$1.deb; do [ ! -e "$f" ] || mv "$f" "${f%_*}_$2.deb"; done; }
rename allv3 all /var/patch/debs
/usr/bin/apt-get "$@"; code=$?
rename all allv3 /var/patch/debs; rename all allv3 /var/patch/debs/partial
exit $code
`

func (h *realHost) useVariants() {
	h.Check(syscall.Mount("tmpfs", "/usr/local/sbin", "tmpfs", 0, "mode=755"))
	h.Cleanup(func() { syscall.Unmount("/usr/local/sbin", syscall.MNT_DETACH) })
	h.Files("/usr/local/sbin/apt-get=" + variantApt)
	h.sh("chmod +x /usr/local/sbin/apt-get")
}

func TestRealUndo_Variant(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]undoStory{
		"repack":  {},
		"archive": {setUp: "cp /var/old/* /var/debs", check: notRepacked},
		"cache":   {setUp: "cp /var/old/* /var/cache/apt/archives/app_1_allv3.deb", check: notRepacked},
	}, func(h *realHost, s undoStory) {
		h.useVariants()
		h.playUndo(s)
	})
}

func TestRealApt_VariantChangelog(t *testing.T) {
	builds := []build{{"lib", "1", "", ""}, {"lib", "2", inMain, "\n\nlib/changelog.Debian.gz lib=2#0002 lib=1#0001"}}
	onRealHosts(t, apt.Manager{}, map[string]bool{"of a patch": false, "fetched alone": true}, func(h *realHost, fetch bool) {
		h.useVariants()
		h.debian(builds)
		changes, _, err := h.freeze(everything)
		h.Check(err)
		if fetch {
			h.Files("-" + h.patch.Dir)
		}
		h.wantFixes(h.readFixes(changes, fetch), "{[lib] [0002] }")
		h.Says(h.sh("ls "+h.patch.File("debs/partial")), "")
	})
}
