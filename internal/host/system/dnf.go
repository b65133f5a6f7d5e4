package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// dnf is the Manager for dnf 4. The names of packages for i686 end in ":i686".
type dnf struct{}

const dnfCache = "/var/cache/dnf"

var rpmDirs = []string{"/var/lib/rpm", "/usr/lib/sysimage/rpm"}

func (dnf) Check(ctx context.Context) error {
	if path, _ := filepath.EvalSymlinks("/usr/bin/dnf"); path == "" || filepath.Base(path) == "dnf5" {
		return unsupported("the host has no dnf 4, which is the only version that Theseus supports")
	}
	if _, err := run(ctx, "dnf", "--quiet", "--disablerepo=*", "check", "--duplicates"); err != nil {
		return fmt.Errorf("%w; after an interrupted update, run `dnf remove --duplicates`", err)
	}
	return nil
}

func (dnf) CheckLocks() error {
	return checkLocks("rpm", rpmDirs[0]+"/.rpm.lock", rpmDirs[1]+"/.rpm.lock")
}

func (dnf) stateFiles() []string {
	files := []string{"/etc/dnf/*", "/etc/dnf/*/*", "/etc/yum.repos.d/*", dnfCache + "/*/repodata/repomd.xml"}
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

// versions returns the installed version of each package. If several are installed, as with kernels, it uses
// the highest.
func (dnf) versions(ctx context.Context) (versions, error) {
	out, err := run(ctx, "rpm", "--query", "--all", "--queryformat", `%{NAME} %{ARCH} %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\n`)
	all := versions{}
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) != 3 || f[1] == "(none)" { // a GPG key has no architecture
			continue
		}
		for _, name := range []string{rpmName(f[0], f[1]), f[0] + ":" + f[1]} {
			if all[name] == "" || compareRPM(f[2], all[name]) > 0 {
				all[name] = strings.TrimPrefix(f[2], "0:")
			}
		}
	}
	return all, err
}

func (dnf) compare(a, b string) int { return compareRPM(a, b) }

func (d dnf) Files(ctx context.Context, changes []model.PackageChange) (map[string]bool, error) {
	installed, err := d.versions(ctx)
	var names []string
	for _, one := range changes {
		if installed[one.Name] != "" {
			names = append(names, strings.Replace(one.Name, ":", ".", 1))
		}
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	out, err := run(ctx, "rpm", append([]string{"--query", "--list", "--"}, names...)...)
	return pathSet(out), err
}

// lastRestartNeed caches the answer of needs-restarting, which takes a second. A reboot clears it.
var lastRestartNeed struct {
	sync.Mutex
	key, output string
}

func (d dnf) WantsReboot(ctx context.Context) (model.Need, string) {
	last := &lastRestartNeed
	last.Lock()
	defer last.Unlock()
	var err error
	if key := StateKey(d); key != last.key {
		last.output, err = run(ctx, "dnf", "--disablerepo=*", "needs-restarting", "--reboothint")
		last.key = key
	}
	need, why := parseRebootHint(last.output)
	if need == model.NeedUnknown {
		last.key = ""
		why = "`dnf needs-restarting -r` (from the package dnf-plugins-core) gave no answer: " +
			cmp.Or(err, errors.New(quoteCause(last.output))).Error()
	}
	return need, why
}

var rebootHintItem = regexp.MustCompile(`(?m)^  \* (\S+)`)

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

var appliesUpdates = regexp.MustCompile(`(?mi)^\s*apply_updates\s*=\s*(yes|true|1|on)\b`)

func (dnf) Warnings(context.Context) (warnings []string) {
	config, _ := os.ReadFile("/etc/dnf/automatic.conf") // the file exists only if dnf-automatic is installed
	for timer, installs := range map[string]bool{"dnf-automatic-install.timer": true, "dnf-automatic.timer": appliesUpdates.Match(config)} {
		if installs && exists("/etc/systemd/system/timers.target.wants/"+timer) {
			warnings = append(warnings, "dnf-automatic installs updates on its own: run `systemctl disable --now "+timer+"`")
		}
	}
	slices.Sort(warnings)
	return warnings
}
