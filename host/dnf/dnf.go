// Package dnf lists, freezes and downloads the updates of a host with dnf 4.
package dnf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/rpm"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Manager is the pkgmgr.Manager for dnf 4. The names of packages for i686 end in ":i686".
type Manager struct{}

const cacheDir = "/var/cache/dnf"

var rpmDirs = []string{"/var/lib/rpm", "/usr/lib/sysimage/rpm"}

// Chosen reports whether c names dnf, or else whether the host has only dnf.
func Chosen(c system.Config) bool {
	onlyDnf := c.PackageManager == "" && !disk.Exists("/usr/bin/apt-get") && disk.Exists("/usr/bin/dnf")
	return c.PackageManager == "dnf" || onlyDnf
}

// BesideApt reports whether the host has both package managers.
func BesideApt() bool { return disk.Exists("/usr/bin/apt-get") && disk.Exists("/usr/bin/dnf") }

// Check implements pkgmgr.Manager.
func (Manager) Check(ctx context.Context) error {
	if path, _ := filepath.EvalSymlinks("/usr/bin/dnf"); path == "" || filepath.Base(path) == "dnf5" {
		return pkgmgr.Unsupported("the host has no dnf 4, which is the only version that Theseus supports")
	}
	if _, err := pkgmgr.Run(ctx, "dnf", "--quiet", "--disablerepo=*", "check", "--duplicates"); err != nil {
		return fmt.Errorf("%w; after an interrupted update, run `dnf remove --duplicates`", err)
	}
	return nil
}

// CheckLocks implements pkgmgr.Manager.
func (Manager) CheckLocks() error {
	return pkgmgr.CheckLocks("rpm", rpmDirs[0]+"/.rpm.lock", rpmDirs[1]+"/.rpm.lock")
}

// StateFiles implements pkgmgr.Manager.
func (Manager) StateFiles() []string {
	return append([]string{"/etc/dnf/*", "/etc/dnf/*/*", "/etc/yum.repos.d/*", cacheDir + "/*/repodata/repomd.xml"}, databaseFiles()...)
}

func databaseFiles() (files []string) {
	for _, dir := range rpmDirs {
		files = append(files, dir+"/rpmdb.sqlite", dir+"/Packages")
	}
	return files
}

func rpmName(name, arch string) string {
	if arch == "i686" {
		return name + ":" + arch
	}
	return name
}

// Versions returns the installed version of each package. If several are installed, as with kernels, it uses
// the highest.
func (Manager) Versions(ctx context.Context) (pkgmgr.Versions, error) {
	out, err := pkgmgr.Run(ctx, "rpm", "--query", "--all", "--queryformat", `%{NAME} %{ARCH} %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\n`)
	all := pkgmgr.Versions{}
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) != 3 || f[1] == "(none)" { // a GPG key has no architecture
			continue
		}
		for _, name := range []string{rpmName(f[0], f[1]), f[0] + ":" + f[1]} {
			if all[name] == "" || rpm.Compare(f[2], all[name]) > 0 {
				all[name] = strings.TrimPrefix(f[2], "0:")
			}
		}
	}
	return all, err
}

// Compare implements pkgmgr.Manager.
func (Manager) Compare(a, b string) int { return rpm.Compare(a, b) }

// Files implements pkgmgr.Manager.
func (d Manager) Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error) {
	installed, err := d.Versions(ctx)
	var names []string
	for _, one := range changes {
		if installed[one.Name] != "" {
			names = append(names, strings.Replace(one.Name, ":", ".", 1))
		}
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	out, err := pkgmgr.Run(ctx, "rpm", append([]string{"--query", "--list", "--"}, names...)...)
	return pkgmgr.PathSet(out), err
}

// FilesByPackage implements pkgmgr.Manager.
func (Manager) FilesByPackage(ctx context.Context, names []string) (map[string]map[string]bool, error) {
	out, err := pkgmgr.Run(ctx, "rpm", "--query", "--all", "--queryformat", `%{NAME} %{ARCH}\n[%{FILENAMES}\n]\n`)
	lists := map[string]string{} // a kernel is installed several times
	for paragraph := range strings.SplitSeq(out, "\n\n") {
		head, list, _ := strings.Cut(paragraph, "\n")
		name, arch, _ := strings.Cut(head, " ")
		lists[rpmName(name, arch)] += list + "\n"
	}
	files := map[string]map[string]bool{}
	for _, name := range names {
		if list, installed := lists[name]; installed {
			files[name] = pkgmgr.PathSet(list)
		}
	}
	return files, err
}

// lastRestartNeed caches the answer of needs-restarting, which takes a second. A reboot clears it.
var lastRestartNeed struct {
	sync.Mutex
	key, output string
}

// WantsReboot implements pkgmgr.Manager.
func (d Manager) WantsReboot(ctx context.Context) (model.Need, string) {
	last := &lastRestartNeed
	last.Lock()
	defer last.Unlock()
	var err error
	if key := pkgmgr.StateKey(d); key != last.key {
		last.output, err = pkgmgr.Run(ctx, "dnf", "--disablerepo=*", "needs-restarting", "--reboothint")
		last.key = key
	}
	need, why := parseRebootHint(last.output)
	if need == model.NeedUnknown {
		last.key = ""
		why = "`dnf needs-restarting -r` (from the package dnf-plugins-core) gave no answer: " +
			cmp.Or(err, errors.New(pkgmgr.QuoteCause(last.output))).Error()
	}
	return need, why
}

var rebootHintItem = lazyregexp.New(`(?m)^  \* (\S+)`)

func parseRebootHint(output string) (model.Need, string) {
	switch {
	case strings.Contains(output, "Reboot should not be necessary"):
		return model.NeedNo, ""
	case !strings.Contains(output, "Reboot is required"):
		return model.NeedUnknown, ""
	}
	var names []string
	for _, m := range rebootHintItem.FindAllStringSubmatch(output, -1) {
		names = append(names, m[1])
	}
	return model.NeedYes, natural.List(names, 3)
}

var appliesUpdates = lazyregexp.New(`(?mi)^\s*apply_updates\s*=\s*(yes|true|1|on)\b`)

// Warnings implements pkgmgr.Manager.
func (Manager) Warnings(context.Context) []string { return Automatic() }

// Automatic returns a warning if dnf-automatic is set to install updates.
func Automatic() []string {
	applies := appliesUpdates.MatchString(disk.ReadText("/etc/dnf/automatic.conf"))
	for name, installs := range map[string]bool{"dnf-automatic-install": true, "dnf-automatic": applies, "dnf5-automatic": applies} {
		if installs && disk.Exists("/etc/systemd/system/timers.target.wants/"+name+".timer") && !disk.Exists(pkgmgr.TakeoverDropIn(name)) {
			return []string{"dnf-automatic installs updates on its own: `" + pkgmgr.TakeoverCommand + "` turns it off"}
		}
	}
	return nil
}

// ListsDate relies on dnf, which touches a repository's primary file when it finds it current.
func (Manager) ListsDate() time.Time { return disk.OldestFile(cacheDir + "/*/repodata/*primary.xml*") }

// Refresh works in dnf's own cache. Another dnf waits for that, and does not fail.
func (Manager) Refresh(ctx context.Context) error {
	_, err := pkgmgr.Run(ctx, "dnf", "--quiet", "--assumeno", "--setopt=cachedir="+cacheDir, "--setopt=*.skip_if_unavailable=0",
		"makecache", "--refresh")
	if err != nil {
		return pkgmgr.RefreshError(err, "/etc/yum.repos.d")
	}
	return nil
}

// Builds implements pkgmgr.Manager.
func (Manager) Builds(ctx context.Context) patch.Builds {
	out, err := pkgmgr.Run(ctx, "rpm", "--query", "--all", "--queryformat", `%{NAME} %{SOURCERPM}\n`)
	if err != nil {
		return nil
	}
	return parseSourceRPMs(out)
}

// sourceRPM matches the name and the version in the name of a source's file.
const sourceRPM = `(\S+)-([^-\s]+-[^-\s]+)\.(?:no)?src\.rpm`

var sourceRow = lazyregexp.New(`(?m)^(\S+) ` + sourceRPM + `$`)

func parseSourceRPMs(text string) patch.Builds {
	builds := patch.Builds{}
	for _, m := range sourceRow.FindAllStringSubmatch(text, -1) {
		builds[m[1]] = model.Build{Source: patch.CanonicalName(m[2]), Version: m[3]}
	}
	return builds
}
