package system

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// aptUndo is the Manager of a patch that installs the versions in KeptDir.
type aptUndo struct{ apt }

// undoRecord is the file of such a patch that holds its part of the Kept.
const undoRecord = "undo.json"

// AsUndo returns p as a patch that takes the host's last patch back.
func (p Patch) AsUndo() Patch { return Patch{Dir: p.Dir, Manager: aptUndo{}} }

// IsUndo reports whether p was resolved as an undo.
func (p Patch) IsUndo() bool { return exists(p.file(undoRecord)) }

// Undoing returns the way back that an undo was resolved from.
func (p Patch) Undoing() (Kept, error) { return readJSON[Kept](p.file(undoRecord)) }

func (u aptUndo) compare(a, b string) int { return u.apt.compare(b, a) }

func (aptUndo) script(Patch, Config, []model.PackageChange) (string, error) {
	return ". ./undo.sh", nil
}

// ResolveUndo is like Manager.Resolve for an undo. leftOut names the packages that stay.
func (p Patch) ResolveUndo(ctx context.Context, c Config) (changes []model.PackageChange, leftOut []string, err error) {
	k, now, err := planUndo(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range k.Stays() {
		leftOut = append(leftOut, s.Packages...)
	}
	changes = k.reversed()
	if len(changes) > 0 {
		if err := p.offerOld(ctx, c, k); err != nil {
			return nil, nil, err
		}
		if err := p.simulateUndo(ctx, changes); err != nil {
			return nil, nil, err
		}
		if err := p.writeUndoScript(k, now); err != nil {
			return nil, nil, err
		}
	}
	return changes, leftOut, writeJSON(p.file(undoRecord), k)
}

func planUndo(ctx context.Context, c Config) (Kept, entries, error) {
	k, err := LastKept()
	k.applyDoubts(c)
	if err != nil || len(k.going()) == 0 {
		return k, nil, err
	}
	now, err := readDatabase(ctx)
	k.narrow(now)
	return k, now, err
}

func (k Kept) reversed() (changes []model.PackageChange) {
	for _, one := range k.going() {
		change := one.PackageChange
		change.From, change.To = one.To, cmp.Or(one.From, model.PackageRemoved)
		changes = append(changes, change)
	}
	return changes
}

// offerOld makes the old debs the only source of the patch's apt.
func (p Patch) offerOld(ctx context.Context, c Config, k Kept) error {
	if err := os.Mkdir(p.Repository(), 0o700); err != nil {
		return err
	}
	if err := os.Link(KeptDir+keptModes, p.Dir+keptModes); err != nil {
		return err
	}
	var index string
	for _, one := range k.updates() {
		file := p.oldDeb(one.Name)
		if err := os.Link(KeptDir+one.File, file); err != nil {
			return err
		}
		digest, size, err := hashFile(file)
		if err != nil || !bytes.Equal(digest, one.Digest) {
			return fmt.Errorf("%s is damaged: delete it, and `theseus host undo` takes the other packages back", KeptDir+one.File)
		}
		control, err := run(ctx, "dpkg-deb", "--field", file)
		if err != nil {
			return err
		}
		index += indexEntry(control, file, size, digest)
	}
	if err := os.WriteFile(p.Repository()+"/Packages", []byte(index), 0o644); err != nil {
		return err
	}
	// apt would mark each named package as manual, so it gets marks of its own. Its user cannot read the debs.
	more := fmt.Sprintf("Dir::State::extended_states %q;\nAPT::Sandbox::User \"root\";\n", p.file("marks"))
	if err := p.useRepository(ctx, more); err != nil || index == "" {
		return err
	}
	return p.checkSpace(ctx, c, slices.DeleteFunc(k.reversed(), isRemoval))
}

func isRemoval(one model.PackageChange) bool { return one.To == model.PackageRemoved }

func (p Patch) undoArgs(changes []model.PackageChange) []string {
	args := append(p.aptOptions(), "-o", "Dir::Etc::preferences=/dev/null", "-o", "Dir::Etc::preferencesparts=/dev/null",
		"--allow-downgrades", "--no-install-recommends", "--no-purge", "install")
	for _, one := range changes {
		if isRemoval(one) {
			args = append(args, one.Name+"-")
		} else {
			args = append(args, one.Name+"="+one.To)
		}
	}
	return args
}

// simulateUndo fails if apt cannot make the changes, or would remove a package that the patch has not added.
func (p Patch) simulateUndo(ctx context.Context, changes []model.PackageChange) error {
	const remedy = "the old debs are in " + KeptDir + ", for a repair by hand"
	t, err := simulate(ctx, p.undoArgs(changes))
	if err != nil {
		return fmt.Errorf("the old versions do not fit the other packages: %w; %s", err, remedy)
	}
	lost := slices.DeleteFunc(t.removed, func(name string) bool {
		return slices.ContainsFunc(changes, func(one model.PackageChange) bool { return one.Name == name })
	})
	if len(lost) > 0 {
		return fmt.Errorf("the old versions would remove %s; %s", natural.List(lost, 5), remedy)
	}
	return nil
}

// recheckUndo is Recheck for an undo.
func (p Patch) recheckUndo(ctx context.Context, c Config, key string, changes []model.PackageChange) error {
	if p.Manager.CheckLocks() != nil {
		return p.skipCheck()
	}
	k, _, err := planUndo(ctx, c)
	if err != nil {
		return err
	}
	if !slices.Equal(k.reversed(), changes) {
		return errors.New("packages were changed or held after the undo had started: nothing was reinstalled on this host; start the undo again")
	}
	if err := p.simulateUndo(ctx, changes); err != nil {
		return err
	}
	return p.noteChecked(key)
}

// checkStillKept refuses an undo, even an interrupted one, once root or a later patch has removed its way back.
func (p Patch) checkStillKept() error {
	if !p.IsUndo() {
		return nil
	}
	own, err := p.Undoing()
	if err != nil {
		return err
	}
	last, err := LastKept()
	if err != nil {
		return err
	}
	if last.Run != own.Run || !last.Copied.Equal(own.Copied) {
		return errors.New(KeptDir + " no longer holds the patch that this undo takes back: check the packages with `dpkg --audit`")
	}
	return nil
}

// undoScript is the body of installScript for an undo. The units may have reached their start limits, which would fail a
// postinst. Whether they start is for the host's checks to judge. apt would not mend a half-installed package of the right version.
const undoScript = `xargs -r -d '\n' -a units systemctl reset-failed --
[ -z "$(ls /var/lib/dpkg/updates)" ] || ` + dpkgCommand + ` --configure -a
mend() { case $(dpkg-query --show --showformat='${Status}' "$1") in *reinstreq* | *half-installed) dpkg --unpack "$2" ;; esac; }
%s
[ ! -s units ] || { systemctl daemon-reload; xargs -d '\n' -a units timeout 300 systemctl restart --; }
`

func (p Patch) writeUndoScript(k Kept, now entries) error {
	lost, err := p.lostFileLines(k, now)
	if err != nil {
		return err
	}
	stop, enable, err := p.unitLines(k, now)
	if err != nil {
		return err
	}
	before, after := k.configLines(now)
	for _, one := range k.updates() {
		before += "mend " + quoted([]string{one.Old.Name + ":" + one.Old.Arch, p.oldDeb(one.Name)}) + "\n"
	}
	lines := stop + before + "apt-get --quiet --yes " + quoted(p.undoArgs(k.reversed())) + " || finish apt-get\n" + lost + after + enable
	var manual []string
	for _, one := range k.going() {
		if e := now[one.Name]; isNew(one.PackageChange) && one.mayPurge(e) {
			lines += "dpkg --purge " + quoted([]string{e.Name + ":" + e.Arch}) + " || finish dpkg\n"
		} else if one.Manual {
			manual = append(manual, one.Name)
		}
	}
	if len(manual) > 0 {
		lines += "apt-mark manual " + quoted(manual) + " || finish apt-mark\n"
	}
	return os.WriteFile(p.file("undo.sh"), fmt.Appendf(nil, undoScript, lines), 0o600)
}

// RestartAfterUndo names the units that an undo restarts when the old versions are back.
func (p Patch) RestartAfterUndo(units []string) error {
	return durable.WriteBytes(p.file("units"), 0o644, []byte(strings.Join(units, "\n")))
}

// OwesAfter reports whether the installation has ended before its after command.
func (p Patch) OwesAfter() bool { return !exists(p.file("after.begun")) }
