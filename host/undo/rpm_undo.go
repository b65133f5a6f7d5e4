package undo

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// This file writes the script of an undo on a host with dnf. The script calls rpm, which also replaces both versions of a package
// that an interruption has left, and needs no repository for the package of a module. So it may be repeated from any point.

// rpmScript is the body of the installation's script. rpm does not sync the files that it unpacks.
const rpmScript = freeReserveScript + `
xargs -r -d '\n' -a units systemctl reset-failed --
` + rpmFunctions + `%s
sync --file-system / /usr /var /opt
` + renewReserveScript + `
` + restartUnitsScript

// rpmFunctions are the shell functions for rpmScript. rpm keeps a version whose preun scriptlet fails, so the second attempt
// does without that. It moves an edited configuration file to FILE.rpmsave, unless the package has marked it as noreplace.
const rpmFunctions = `twice() { skip=; "$@" || { echo 'trying again without the preun scriptlets'; skip=--nopreun; "$@"; } || finish rpm; }
upgrade() { rpm $skip --verbose "$@"; }
erase() {
	set -- $(for build; do ! rpm --quiet --query "$build" || echo "$build"; done)
	[ $# = 0 ] || rpm $skip --erase "$@"
}
note_untouched() { [ -e noted ] || [ "$([ ! -f "$1" ] || md5sum <"$1" | cut -c -32)" != "$2" ] || echo "$1" >>untouched; }
end_notes() { [ -e noted ] || { touch untouched && sync untouched && touch noted && sync noted .; } || finish "the list of files"; }
settle() {
	if grep -qxF "$1" untouched; then
		cp --archive --no-target-directory --remove-destination "$2" "$1.rpmtmp" && sync "$1.rpmtmp" && mv -T "$1.rpmtmp" "$1"
	elif [ -e "$1.rpmsave" ] && [ -n "$(find "$1.rpmsave" -prune -cnewer noted)" ]; then
		mv -T "$1.rpmsave" "$1"
	fi || finish "the return of $1"
}
`

func (db rpmDatabase) prepare(ctx context.Context, p pkgmgr.Patch, _ system.Config, k Kept) error {
	for _, one := range k.updates() {
		if err := one.checkDigest(); err != nil {
			return err
		}
	}
	if err := gatherModes(p, k); err != nil {
		return err
	}
	if len(k.updates()) > 0 && !reserveServes("/usr") {
		if err := dnf.CheckSpace(ctx, k.oldRPMs()); err != nil {
			return err
		}
	}
	stop, enable, err := unitLines(p, k, db)
	if err != nil {
		return err
	}
	before, after := db.configLines(k)
	return writeRPMScript(p, stop+before+transactionLines(k.oldRPMs(), db.removals(k))+after+enable)
}

func writeRPMScript(p pkgmgr.Patch, lines string) error {
	return os.WriteFile(p.File("undo.sh"), fmt.Appendf(nil, rpmScript, lines), 0o600)
}

// transactionLines installs some rpms, and then removes packages. The packages that are about to go may object to the first
// step. tie has found that no other does.
func transactionLines(files []string, removals []dnf.Header) (lines string) {
	options := dnf.UpgradeOptions()
	var labels []string
	for _, h := range removals {
		labels = append(labels, h.Label())
	}
	if len(removals) > 0 {
		options = append(options, "--nodeps", "--replacefiles")
	}
	if len(files) > 0 {
		lines = "twice upgrade " + shellword.Join(append(options, files...)...) + "\n"
	}
	return lines + "twice erase " + shellword.Join(labels...) + "\n"
}

// configLines returns the shell lines to run before and after the downgrade. They put back the configuration files that the patch
// has replaced or retired, unless they were edited since. Those and all other edited ones stay in use.
func (db rpmDatabase) configLines(k Kept) (before, after string) {
	for _, one := range k.updates() {
		for _, file := range one.Conffiles {
			source := one.Dir.file(keptConfig + file)
			retired := !disk.Exists(file) && !slices.Contains(db.header(one.Name).Files, file)
			byPatch := retired || one.Dir.lastWrote(file)
			if sum := apt.MD5Sum(file); byPatch && apt.MD5Sum(source) != "" && sum != apt.MD5Sum(source) {
				before += "note_untouched " + shellword.Join(file, sum) + "\n"
			}
			after += "settle " + shellword.Join(file, source) + "\n"
		}
	}
	return before + "end_notes\n", after
}

// simulate has nothing to add for the way back, whose plan has just had rpm's test. On the way forward, rpm tests before it begins.
func (rpmDatabase) simulate(context.Context, pkgmgr.Patch, []model.PackageChange) error { return nil }
