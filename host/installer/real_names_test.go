package installer

import (
	"fmt"
	"path"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// ofSource returns version 1 of a binary as installed, and a later one.
func ofSource(source, name, version, more string) []build {
	return []build{{name, "1", "", "Source: " + source}, {name, version, inMain, "Source: " + source + more}}
}

func TestRealApt_Names(t *testing.T) {
	tls := update("db", inMain, update("tls", inMain, ofSource("tls", "libtls", "2", "")...)...)
	debian := slices.Concat(ofSource("linux", "libc-dev", "2-1", ""), ofSource("linux-signed-amd64", "meta", "2-1", " (2+1)\nDepends: image"),
		update("db", inMain, build{"image", "2-1", inMain, "Source: linux-signed-amd64 (2+1)"}))
	ubuntu := append(ofSource("linux-meta-aws", "meta", "2.9.8", "\nDepends: image"),
		build{"image", "2-9.10", inMain, "Source: linux-signed-aws"})
	grub := ofSource("grub-efi-amd64-signed", "signed", "1+2+3", "\nBuilt-Using: grub2 (= 2-3)")
	needy := append(ofSource("app", "app", "2", "\nDepends: libnew"), build{"libnew", "5", inMain, "Source: new"})
	onRealHosts(t, apt.Manager{}, map[string]story{
		"only a source": {builds: tls, only: "tls", want: "[libtls=2 tls=2] []"},
		"only a binary": {builds: tls, only: "libtls", want: "[libtls=2] []"},
		"only linux":    {builds: debian, only: "linux", want: "[image=2-1 libc-dev=2-1 meta=2-1] []"},
		"linux":         {builds: debian, withheld: `{"package": "linux", "version": "2-1"}`, want: "[db=2] [libc-dev meta]"},
		"entry of 1.5":  {builds: debian, withheld: `{"package": "gone", "source": "linux-signed-amd64"}`, want: "[db=2] [libc-dev meta]"},
		"Ubuntu":        {builds: ubuntu, withheld: `{"package": "linux-aws", "version": "2-9.10"}`, want: "[] [meta]"},
		"grub":          {builds: grub, withheld: `{"package": "grub2", "version": "2-3"}`, want: "[] [signed]"},
		"new source":    {builds: needy, withheld: `{"package": "new", "version": "5"}`, want: "[] [app]"},
		"rebuild":       {builds: ofSource("db", "db", "2+b1", " (2)"), withheld: `{"package": "db", "version": "2"}`, want: "[] [db]"},
		"own version":   {builds: ofSource("lvm", "dm", "1.5", " (7)"), withheld: `{"package": "lvm", "version": "7"}`, want: "[] [dm]"},
	}, playOnDebian)
}

func TestRealApt_LaggingBinary(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]string{"1": "[{libtls 9 false tls}]", "2": "[]"}, func(h *realHost, want string) {
		h.debian([]build{{"tls", "2+b1", "", "Source: tls (2)"}, {"libtls", "9", "", "Source: tls (" + path.Base(h.Name()) + ")"}})
		got, err := pkgmgr.Mentions(h.Context(), apt.Manager{}, "CVE-2026-1234", []string{"tls"})
		h.Check(err)
		fakehost.Equal(h.Host, fmt.Sprint(got), want)
	})
}
