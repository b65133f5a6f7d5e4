package undo

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// KeptDir holds the way back from the host's last installation. Only root can read it. A patch prepares it in its own directory,
// and moves it here when its installation begins. The earlier ones that the host keeps have a suffix.
const KeptDir = system.PatchDir + "/kept"

// The contents of such a directory.
const (
	KeptRecord = "/kept.json"
	keptModes  = "/modes.json" // by package and file, the result of modeOf
	keptBegun  = "/begun"      // its time is the start of the installation; it lists the links that enable units
	keptEnded  = "/ended"      // the same for the end of the package manager
	keptDebs   = "/debs/"      // the old and the new debs; the new ones are the next patch's way back
	keptRepack = "/repacked/"
	keptConfig = "/config" // the old configuration files, below their paths
)

const listLinks = `{ find /etc/systemd/system -type l || :; }`

// KeepScript is the line of the installation's script that replaces KeptDir, and EndedScript the one that follows the package manager.
const (
	KeepScript = `[ ! -d kept ] || { : >keeps && ` + listLinks + ` >kept` + keptBegun + ` && sh -e ` + rotationScript + ` &&
		` + keepResolver + ` && mv -T kept ` + KeptDir +
		` && sync ` + KeptDir + keptBegun + ` ` + KeptDir + ` ` + system.PatchDir + ` .; } || finish "the move of the old versions"`
	EndedScript = `[ ! -e keeps ] || [ -d kept ] || [ -e after.begun ] || ` + listLinks + ` >` + KeptDir + keptEnded
)

// Kept describes the way back from a patch.
type Kept struct {
	Run      string        `json:"run"`
	State    string        `json:"state"` // see keptState
	Packages []keptPackage `json:"packages"`
	Units    []string      `json:"units"`  // those that were active before the patch
	Copied   time.Time     `json:"copied"` // the configuration files were copied after this time
	Begun    time.Time     `json:"begun,omitzero"`

	Patch  string  `json:"patch,omitempty"` // see host.Lineage; release 1.4 has recorded none
	Dir    keptDir `json:"dir,omitempty"`
	Choice Choice  `json:"choice,omitzero"` // only in the record of an undo
}

type keptPackage struct {
	model.PackageChange
	Stays     string      `json:"stays,omitempty"`   // why it cannot go back
	Doubt     string      `json:"doubt,omitempty"`   // see whyUnsafe
	Secured   bool        `json:"secured,omitempty"` // it could go back, but for its own or another's Doubt
	Old       deb.Package `json:"old,omitzero"`
	File      string      `json:"file,omitempty"` // the old deb or rpm, below the directory
	Digest    []byte      `json:"digest,omitempty"`
	Manual    bool        `json:"manual,omitempty"` // apt's mark
	Conffiles []string    `json:"conffiles,omitempty"`
	Successor string      `json:"successor,omitempty"` // the rpm that obsoletes it
	Unoffered bool        `json:"unoffered,omitempty"` // no repository of dnf has the old version

	Dir keptDir `json:"dir,omitempty"` // of the installation that has replaced the old version
}

// keptDir is the suffix that turns KeptDir into the directory of one installation.
type keptDir string

func (d keptDir) file(name string) string { return KeptDir + string(d) + name }

// begun returns the start of the installation, or the zero time.
func (d keptDir) begun() time.Time {
	info, err := os.Stat(d.file(keptBegun))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (d keptDir) read() (Kept, error) {
	k, err := readJSON[Kept](d.file(KeptRecord))
	k.Dir, k.Begun = d, d.begun()
	for i := range k.Packages {
		k.Packages[i].Dir = d
	}
	return k, err
}

// LastKept reads KeptDir. It returns the zero Kept if there is none.
func LastKept() (Kept, error) { return keptDir("").read() }

// keptState changes when a way back has to be prepared again.
func keptState(p pkgmgr.Patch, c system.Config) string {
	var changed time.Time
	if info, err := os.Stat(apt.DpkgStatus); err == nil {
		changed = info.ModTime()
	}
	state := fmt.Sprint(changed.UnixNano(), c.UndoAnySeries)
	if dnf.Chosen(c) {
		state += dnf.DatabaseKey()
	}
	return state + strings.Join(slices.Concat(c.UndoExclude, p.Barred()), " ")
}

// Prepared returns the way back from a patch that has not begun, and whether it still fits the host.
func Prepared(p pkgmgr.Patch, c system.Config) (k Kept, current bool, err error) {
	k, err = readJSON[Kept](p.File("kept") + KeptRecord)
	return k, k.State == keptState(p, c), err
}

// Stays groups the packages that cannot go back by their reasons.
func (k Kept) Stays() (all []model.Staying) {
	for _, one := range k.Packages {
		if i := slices.IndexFunc(all, func(s model.Staying) bool { return s.Why == one.Stays }); i >= 0 {
			all[i].Packages = append(all[i].Packages, one.Name)
		} else if one.Stays != "" {
			all = append(all, model.Staying{Packages: []string{one.Name}, Why: one.Stays})
		}
	}
	return all
}

// going returns the packages that can go back.
func (k Kept) going() (all []*keptPackage) {
	for i := range k.Packages {
		if k.Packages[i].Stays == "" {
			all = append(all, &k.Packages[i])
		}
	}
	return all
}

// dirs returns the directories of the packages that can go back.
func (k Kept) dirs() (all []keptDir) {
	for _, one := range k.going() {
		if !slices.Contains(all, one.Dir) {
			all = append(all, one.Dir)
		}
	}
	return all
}

// entries holds packages by apt's names.
type entries map[string]apt.Paragraph

func readEntries(ctx context.Context, program string, args ...string) (entries, error) {
	native, err := pkgmgr.Run(ctx, "dpkg", "--print-architecture")
	if err != nil {
		return nil, err
	}
	out, err := pkgmgr.Run(ctx, program, args...)
	return apt.ParseParagraphs(out, strings.TrimSpace(native)), err
}

func readDatabase(ctx context.Context) (entries, error) {
	return readEntries(ctx, "dpkg-query", "--status")
}

// markTied makes the packages stay that form a set with one that stays. patched holds the host's packages after the patch.
func (k Kept) markTied(patched entries) {
	host, back := map[string]deb.Package{}, map[string]deb.Package{}
	for name, e := range patched {
		if e.Present() {
			host[name] = e.Package
		}
	}
	var stay []string
	for _, one := range k.Packages {
		if one.Stays == "" {
			back[one.Name] = one.Old
		} else if patched[one.Name].Present() {
			stay = append(stay, one.Name)
		}
	}
	tied := deb.Tied(host, back, stay)
	for _, one := range k.going() {
		one.Stays = tied[one.Name]
	}
}

// narrow reduces k to the packages that differ from their old state, and marks those that can no longer go back. It
// returns the changes that it has dropped.
func (k *Kept) narrow(ctx context.Context, c system.Config, now database) (old []model.PackageChange, err error) {
	versions := now.versions()
	var changed []keptPackage
	for _, one := range k.Packages {
		switch version := versions[one.Name]; {
		case system.IsNew(one.PackageChange) && version == "", version == one.From && now.finished(one.Name):
			old = append(old, one.PackageChange)
			continue
		case one.Stays != "":
		case version != one.From && !versions.Has(one.PackageChange):
			one.Stays = "changed again since the patch"
		case now.whyHeld(one) != "":
			one.Stays = now.whyHeld(one)
		case one.File != "" && !disk.Exists(one.Dir.file(one.File)):
			one.Stays = "the old " + strings.TrimPrefix(filepath.Ext(one.File), ".") + " is no longer in " + one.Dir.file("")
		}
		changed = append(changed, one)
	}
	k.Packages = changed
	k.markExtensions(c, now)
	return old, now.tie(ctx, *k)
}

// Status describes the way back from the host's last patch.
func Status(ctx context.Context, c system.Config) (s model.UndoStatus, err error) {
	k, now, err := Choice{}.read(ctx, c)
	if err != nil || k.Run == "" {
		return s, err
	}
	s.Patched = k.Begun.UTC().Format(time.RFC3339)
	if now != nil {
		if s.Reverted, err = k.narrow(ctx, c, now); err != nil {
			return s, err
		}
	}
	s.Stays = k.Stays()
	for _, one := range k.going() {
		s.Packages = append(s.Packages, one.PackageChange)
	}
	debs, _ := filepath.Glob(KeptDir + "*/*/*.deb") // the pattern is valid
	rpms, _ := filepath.Glob(KeptDir + "*" + keptRPMs + "*")
	for _, file := range append(debs, rpms...) {
		s.Bytes += disk.LargestFile(file)
	}
	return s, nil
}

func (all entries) finished(name string) bool {
	return all[name].Is("installed", "triggers-pending", "triggers-awaited")
}

func (all entries) source(name string) string { return cmp.Or(all[name].Source, system.BareName(name)) }

// with returns all with the entries of others in place of its own.
func (all entries) with(others entries) entries {
	joined := maps.Clone(all)
	maps.Copy(joined, others)
	return joined
}

// readJSON returns the zero value for a missing file.
func readJSON[T any](file string) (value T, err error) {
	raw, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return value, nil
	}
	if err == nil && json.Unmarshal(raw, &value) != nil {
		err = model.Problemf(model.Refused, "%s is damaged: delete it, which gives up the undo of that patch", file)
	}
	return value, err
}

func writeJSON[T any](file string, value T) error {
	raw, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return durable.WriteBytes(file, 0o600, raw)
}
