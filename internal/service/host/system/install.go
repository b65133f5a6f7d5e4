package system

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/deb"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/model"
)

// installUnit runs the package manager, so that neither the end of the caller nor a time limit kills it.
const installUnit = "theseus-patch.service"

// installScript is completed with apt-get's arguments. The file result names the step that failed.
// After an interruption dpkg may be unable to configure a package until apt has unpacked the rest.
const installScript = `exec >>install.log 2>&1
export PATH=` + searchPath + ` LC_ALL=C DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1
export APT_LISTCHANGES_FRONTEND=none APT_LISTBUGS_FRONTEND=none NEEDRESTART_SUSPEND=1
finish() { echo "$1" >result.new && sync result.new && mv result.new result && sync .; exit; }
[ -e before.done ] || (cd / && sh "$OLDPWD/before.sh") || finish "the command before"
touch before.done && sync .
[ ! -e attempt.2 ] || { dpkg --force-confdef --force-confold --configure -a; repair=--fix-broken; }
apt-get %s $repair || finish apt-get
(cd / && sh "$OLDPWD/after.sh") || finish "the command after"
finish ""
`

// Installing reports whether the package manager of a patch is running.
func Installing(ctx context.Context) (bool, error) {
	now, err := unit.Unit{Name: installUnit, Timeout: time.Minute}.State(ctx)
	return now.Active || now.Changing && now.File != "", err
}

// Progress is the state of an installation.
type Progress struct {
	Done    bool   `json:"done,omitempty"`
	Failure string `json:"failure,omitempty"` // only if Done
	Waits   string `json:"waits,omitempty"`   // why it has not begun
}

// Begun reports whether Install has started the package manager.
func (p Patch) Begun() bool { return exists(p.file("attempt.1")) }

// Install starts the installation of the frozen changes, or repeats an interrupted one once. It
// returns at once, and is called until the result is Done. Calls must not overlap.
func (p Patch) Install(ctx context.Context, c Config, changes []model.PackageChange) (Progress, error) {
	if running, err := Installing(ctx); running || err != nil {
		return Progress{}, err
	}
	switch step, err := os.ReadFile(p.file("result")); {
	case err == nil:
		return p.outcome(ctx, strings.TrimSpace(string(step)), changes)
	case !errors.Is(err, fs.ErrNotExist):
		return Progress{}, err
	case exists(p.file("attempt.2")):
		return Progress{Done: true, Failure: "the installation was interrupted twice: see " + p.file("install.log") + ", and run `dpkg --configure -a`"}, nil
	}
	if err := CheckLocks(); err != nil {
		return Progress{Waits: err.Error()}, nil
	}
	attempt := "attempt.1"
	if p.Begun() {
		attempt = "attempt.2"
	}
	versions, err := installedVersions(ctx)
	if err != nil {
		return Progress{}, err
	}
	changes = slices.DeleteFunc(slices.Clone(changes), versions.overtaken)
	script := fmt.Sprintf(installScript, "'"+strings.Join(p.installArgs(changes), "' '")+"'") // no name or version has a quote
	for _, f := range [][2]string{{"before.sh", c.Before}, {"after.sh", c.After}, {"install.sh", script}, {attempt, ""}} {
		if err := durable.WriteBytes(p.file(f[0]), 0o600, []byte(f[1])); err != nil {
			return Progress{}, err
		}
	}
	// KillMode=process spares a daemon that a maintainer script has started outside systemd.
	_, err = run(context.WithoutCancel(ctx), "systemd-run", "--quiet", "--collect", "--unit="+installUnit, "--description=Theseus installs updates",
		"--property=WorkingDirectory="+p.Dir, "--property=KillMode=process", "--property=OOMPolicy=continue", "/bin/sh", p.file("install.sh"))
	return Progress{}, err
}

// outcome asks dpkg what the installation has done. failedStep is the content of the file result.
func (p Patch) outcome(ctx context.Context, failedStep string, changes []model.PackageChange) (Progress, error) {
	if failedStep != "" {
		log, err := os.ReadFile(p.file("install.log"))
		return Progress{Done: true, Failure: fmt.Sprintf("%s failed: %s (see %s)", failedStep, quoteApt(string(log)), p.file("install.log"))}, err
	}
	versions, err := installedVersions(ctx)
	if err != nil {
		return Progress{}, err
	}
	for _, one := range changes {
		if one.From != "" && versions[one.Name] != one.To && !versions.overtaken(one) {
			return Progress{Done: true, Failure: fmt.Sprintf("apt-get succeeded, but %s is not at version %s (see %s)", one.Name, one.To, p.file("install.log"))}, nil
		}
	}
	if err := durable.WriteBytes(p.file("succeeded"), 0o644, nil); err != nil {
		return Progress{}, err
	}
	return Progress{Done: true}, p.Tidy()
}

// Tidy removes the lists and the downloads.
func (p Patch) Tidy() (err error) {
	for _, name := range []string{"debs", "repository", "lists", "pkgcache.bin", "srcpkgcache.bin"} {
		err = errors.Join(err, os.RemoveAll(p.file(name)))
	}
	return err
}

// Succeeded reports whether the installation has ended well.
func (p Patch) Succeeded() bool { return exists(p.file("succeeded")) }

// Changed returns those of changes that dpkg has made, also in part.
func Changed(ctx context.Context, changes []model.PackageChange) ([]model.PackageChange, error) {
	versions, err := installedVersions(ctx)
	return slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool { return versions[one.Name] != one.To }), err
}

// versions holds dpkg's version of each package, under its name with and without its architecture.
type versions map[string]string

func installedVersions(ctx context.Context) (versions, error) {
	out, err := run(ctx, "dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package} ${Architecture} ${Version}\n")
	all := versions{}
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 4 && f[0] != "config-files" && f[0] != "not-installed" {
			all[f[1]], all[f[1]+":"+f[2]] = f[3], f[3]
		}
	}
	return all, err
}

// Installed returns the version of each installed package, by name:architecture.
func Installed(ctx context.Context) (map[string]string, error) {
	if !exists(dpkgStatus) {
		return nil, errNoApt
	}
	all, err := installedVersions(ctx)
	maps.DeleteFunc(all, func(name, _ string) bool { return !strings.Contains(name, ":") })
	return all, err
}

// overtaken reports whether an operator has removed a package since the freeze, or installed a later version.
func (v versions) overtaken(one model.PackageChange) bool {
	return one.From != "" && (v[one.Name] == "" || deb.Compare(v[one.Name], one.To) > 0)
}

// Files returns the paths of the installed versions of changes. With a merged /usr a package may list
// /usr/lib/x as /lib/x, so each path is also there below /usr.
func Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error) {
	versions, err := installedVersions(ctx)
	args, files := []string{"--listfiles", "--"}, map[string]bool{}
	for _, one := range changes {
		if versions[one.Name] != "" {
			args = append(args, one.Name)
		}
	}
	if err != nil || len(args) == 2 {
		return files, err
	}
	if args, err = withArchitectures(ctx, args); err != nil {
		return nil, err
	}
	out, err := run(ctx, "dpkg-query", args...)
	for line := range strings.Lines(out) {
		path := strings.TrimSuffix(line, "\n")
		files[path], files["/usr"+path] = true, true
	}
	return files, err
}

// withArchitectures completes the names after the first two arguments as dpkg needs them. apt leaves
// out the host's architecture, even if a package is installed for another one too.
func withArchitectures(ctx context.Context, args []string) ([]string, error) {
	out, err := run(ctx, "dpkg-query", append([]string{"--show", "--showformat=${db:Status-Status} ${binary:Package}\n"}, args[1:]...)...)
	args = slices.Clone(args[:2])
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 2 && f[0] != "not-installed" {
			args = append(args, f[1])
		}
	}
	return args, err
}
