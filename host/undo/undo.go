// Package undo keeps the old packages and configuration of a patch, and resolves the patch that takes it back.
package undo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// manager is the Manager of a patch that installs the versions in KeptDir.
type manager struct{ pkgmgr.Manager }

// Patch returns p as a patch that takes the host's last patch back.
func Patch(p pkgmgr.Patch) pkgmgr.Patch { return pkgmgr.Patch{Dir: p.Dir, Manager: manager{p.Manager}} }

// ResolvedFrom returns the way back that an undo was resolved from.
func ResolvedFrom(p pkgmgr.Patch) (Kept, error) { return readJSON[Kept](p.File(pkgmgr.UndoRecord)) }

// Compare ranks no version above another, since an undo may move in either direction. Recheck notices any other change.
func (manager) Compare(string, string) int { return 0 }

func (manager) Script(pkgmgr.Patch, system.Config, []model.PackageChange) (string, error) {
	return ". ./undo.sh", nil
}

// Resolve is like Manager.Resolve for an undo. leftOut names the packages that stay.
func Resolve(ctx context.Context, p pkgmgr.Patch, c system.Config,
	choice Choice) (changes []model.PackageChange, leftOut []string, err error) {
	k, now, err := planUndo(ctx, c, choice)
	if err != nil {
		return nil, nil, err
	}
	if now != nil && k.goesForward() {
		changes, err = now.prepareForward(ctx, p, k)
		return changes, nil, err
	}
	for _, s := range k.Stays() {
		leftOut = append(leftOut, s.Packages...)
	}
	changes = k.reversed()
	if len(changes) > 0 {
		if err := now.prepare(ctx, p, c, k); err != nil {
			return nil, nil, err
		}
	}
	return changes, leftOut, writeJSON(p.File(pkgmgr.UndoRecord), k)
}

func planUndo(ctx context.Context, c system.Config, choice Choice) (Kept, database, error) {
	k, now, err := choice.read(ctx, c)
	if err != nil || now == nil || k.goesForward() {
		return k, now, err
	}
	if _, err := k.narrow(ctx, c, now); err != nil {
		return k, now, err
	}
	err = k.limitToRound(ctx, now)
	return k, now, err
}

func (k Kept) reversed() (changes []model.PackageChange) {
	for _, one := range k.going() {
		change := one.PackageChange
		change.From, change.To = one.To, cmp.Or(one.From, model.PackageRemoved)
		if one.To == pkgmgr.Replaced {
			change.From = ""
		}
		changes = append(changes, change)
	}
	return changes
}

func (one keptPackage) checkDigest() error {
	file := one.Dir.file(one.File)
	if digest, _, err := disk.HashFile(file); err != nil || !bytes.Equal(digest, one.Digest) {
		return fmt.Errorf("%s is damaged: delete it, and `theseus host undo` takes the other packages back", file)
	}
	return nil
}

// offerOld makes the old debs the only source of the patch's apt.
func offerOld(ctx context.Context, p pkgmgr.Patch, c system.Config, k Kept) error {
	debs := map[string]string{}
	for _, one := range k.updates() {
		if err := one.checkDigest(); err != nil {
			return err
		}
		debs[one.Name] = one.Dir.file(one.File)
	}
	if err := gatherModes(p, k); err != nil {
		return err
	}
	if err := offer(ctx, p, debs); err != nil || len(debs) == 0 || reserveServes("/usr") {
		return err
	}
	return apt.CheckSpace(ctx, p, c, slices.DeleteFunc(k.reversed(), system.IsRemoval))
}

// offer makes the debs of some packages the only source of the patch's apt.
func offer(ctx context.Context, p pkgmgr.Patch, debs map[string]string) error {
	if err := os.Mkdir(p.Repository(), 0o700); err != nil {
		return err
	}
	var index string
	for _, name := range slices.Sorted(maps.Keys(debs)) {
		file := oldDeb(p, name)
		if err := os.Link(debs[name], file); err != nil {
			return err
		}
		digest, size, err := disk.HashFile(file)
		if err != nil {
			return err
		}
		control, err := pkgmgr.Run(ctx, "dpkg-deb", "--field", file)
		if err != nil {
			return err
		}
		index += apt.IndexEntry(control, file, size, digest)
	}
	if err := os.WriteFile(p.Repository()+"/Packages", []byte(index), 0o644); err != nil {
		return err
	}
	// apt would mark each named package as manual, so it gets marks of its own. Its user cannot read the debs.
	return apt.UseRepository(ctx, p, fmt.Sprintf("Dir::State::extended_states %q;\nAPT::Sandbox::User \"root\";\n", p.File("marks")))
}

func undoArgs(p pkgmgr.Patch, changes []model.PackageChange) []string {
	args := append(apt.Options(p), "-o", "Dir::Etc::preferences=/dev/null", "-o", "Dir::Etc::preferencesparts=/dev/null",
		"--allow-downgrades", "--no-install-recommends", "--no-purge", "install")
	for _, one := range changes {
		if system.IsRemoval(one) {
			args = append(args, one.Name+"-")
		} else {
			args = append(args, one.Name+"="+one.To)
		}
	}
	return args
}

// simulate fails if apt cannot make the changes, or would remove a package that the patch has not added.
func (entries) simulate(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange) error {
	const remedy = "the old debs are in " + KeptDir + ", for a repair by hand"
	t, err := apt.Simulate(ctx, undoArgs(p, changes))
	if err != nil {
		return fmt.Errorf("the old versions do not fit the other packages: %w; %s", err, remedy)
	}
	lost := slices.DeleteFunc(t.Removed, func(name string) bool {
		return slices.ContainsFunc(changes, func(one model.PackageChange) bool { return one.Name == name })
	})
	if len(lost) > 0 {
		return fmt.Errorf("the old versions would remove %s; %s", natural.List(lost, 5), remedy)
	}
	return nil
}

// Recheck returns an error if an undo can no longer make its frozen changes.
func Recheck(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) error {
	own, err := ResolvedFrom(p)
	if err != nil {
		return err
	}
	k, now, err := planUndo(ctx, c, own.Choice)
	if err != nil {
		return err
	}
	differs := !k.goesForward() && !slices.Equal(k.reversed(), changes)
	if now == nil || differs {
		return errors.New("packages were changed or held after the undo had started: nothing was reinstalled on this host; start the undo again")
	}
	return now.simulate(ctx, p, changes)
}

// CheckStillKept refuses an undo, even an interrupted one, once root or a later patch has removed its way back.
func CheckStillKept(p pkgmgr.Patch) error {
	if !p.IsUndo() {
		return nil
	}
	own, err := ResolvedFrom(p)
	if err != nil {
		return err
	}
	last, err := own.Dir.read()
	if err != nil {
		return err
	}
	if last.Run != own.Run || !last.Copied.Equal(own.Copied) || !disk.Exists(KeptDir) {
		return errors.New(KeptDir + " no longer holds the patch that this undo takes back: check the packages with `dpkg --audit` " +
			"or `dnf check`")
	}
	return nil
}

// undoScript is the body of the installation's script for an undo. The units may have reached their start limits, which would fail a
// postinst. Whether they start is for the host's checks to judge. apt would not mend a half-installed package of the right version.
const undoScript = freeReserveScript + `
xargs -r -d '\n' -a units systemctl reset-failed --
[ -z "$(ls /var/lib/dpkg/updates)" ] || ` + dpkgCommand + ` --configure -a
mend() { case $(dpkg-query --show --showformat='${Status}' "$1") in *reinstreq* | *half-installed) dpkg --unpack "$2" ;; esac; }
%s
` + renewReserveScript + `
` + restartUnitsScript

const restartUnitsScript = `[ ! -s units ] || { systemctl daemon-reload; xargs -d '\n' -a units timeout 300 systemctl restart --; }
`

func writeUndoScript(p pkgmgr.Patch, k Kept, now entries) error {
	lost, err := lostFileLines(p, k, now)
	if err != nil {
		return err
	}
	stop, enable, err := unitLines(p, k, now)
	if err != nil {
		return err
	}
	before, after := k.configLines(now)
	for _, one := range k.updates() {
		before += "mend " + shellword.Join(one.Old.Name+":"+one.Old.Arch, oldDeb(p, one.Name)) + "\n"
	}
	lines := stop + before + "apt-get --quiet --yes " + shellword.Join(undoArgs(p, k.reversed())...) + " || finish apt-get\n" +
		lost + after + k.resolverLine(now) + enable
	var manual []string
	for _, one := range k.going() {
		if e := now[one.Name]; system.IsNew(one.PackageChange) && one.mayPurge(e) {
			lines += "dpkg --purge " + shellword.Quote(e.Name+":"+e.Arch) + " || finish dpkg\n"
		} else if one.Manual {
			manual = append(manual, one.Name)
		}
	}
	if len(manual) > 0 {
		lines += "apt-mark manual " + shellword.Join(manual...) + " || finish apt-mark\n"
	}
	return os.WriteFile(p.File("undo.sh"), fmt.Appendf(nil, undoScript, lines), 0o600)
}

// RestartAfter names the units that an undo restarts when the old versions are back.
func RestartAfter(p pkgmgr.Patch, units []string) error {
	return durable.WriteBytes(p.File("units"), 0o644, []byte(strings.Join(units, "\n")))
}
