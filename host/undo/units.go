package undo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/shellword"
)

var unitFile = lazyregexp.New(`/systemd/system/[^/@]+\.(service|socket|timer|path)$`)

// retireFunction also makes debhelper forget a unit. Otherwise the next update would take it for one that root has disabled.
const retireFunction = `retire() {
	timeout 300 systemctl disable --now -- "$1"
	systemctl reset-failed -- "$1"
	! command -v deb-systemd-helper >/dev/null || DPKG_MAINTSCRIPT_PACKAGE=theseus deb-systemd-helper purge "$1"
}
`

// unitLines returns the shell lines to run before and after the downgrade. They stop the units that the patch has added,
// and enable those of the old packages that it has disabled. The old maintainer scripts know of neither.
func unitLines(p pkgmgr.Patch, k Kept, now database) (before, after string, err error) {
	modes, err := oldModes(p)
	var old []string
	for _, one := range k.updates() {
		for file := range modes[one.Name] {
			if unitFile.MatchString(file) {
				old = append(old, filepath.Base(file))
			}
		}
	}
	var lost []string
	for _, d := range k.dirs() {
		lost = append(lost, d.lostLinks()...)
	}
	for _, one := range k.going() {
		known := slices.Concat(old, k.Units)
		for link := range strings.FieldsSeq(disk.ReadText(one.Dir.file(keptBegun))) {
			known = append(known, filepath.Base(link))
		}
		for _, f := range now.files(one.Name) {
			name := filepath.Base(f.Path)
			info, err := os.Lstat(f.Place)
			isUnit := err == nil && info.Mode().IsRegular() && unitFile.MatchString(f.Path) // a link is an alias of another unit
			if isUnit && !slices.Contains(known, name) {
				before += "retire " + shellword.Quote(name) + "\n"
			}
		}
	}
	for _, link := range lost {
		name := filepath.Base(link)
		if !slices.Contains(old, name) || filepath.Dir(link) == "/etc/systemd/system" { // there a link is a mask or an alias
			continue
		}
		after += "systemctl enable -- " + shellword.Quote(name) + "\n"
		if slices.Contains(k.Units, name) {
			after += "timeout 300 systemctl start -- " + shellword.Quote(name) + "\n"
		}
	}
	return retireFunction + before, after, err
}

// lostLinks returns the links below /etc/systemd/system that an installation has removed.
func (d keptDir) lostLinks() []string {
	ended := strings.Fields(disk.ReadText(d.file(keptEnded)))
	if len(ended) == 0 { // a power cut has lost the list
		return nil
	}
	begun := strings.Fields(disk.ReadText(d.file(keptBegun)))
	return slices.DeleteFunc(begun, func(link string) bool { return slices.Contains(ended, link) })
}
