package condition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Mount is a mounted file system.
type Mount struct {
	Type     string `json:"type"`
	Source   string `json:"source"`
	Subtree  string `json:"subtree"` // the directory of the file system that is shown, as by a bind mount
	ReadOnly bool   `json:"read-only,omitempty"`
	ByHand   bool   `json:"by-hand,omitempty"` // the next boot would not mount it
	UUID     string `json:"uuid,omitempty"`    // of its file system, if udev knows it
}

var (
	// fleetingType and fleetingDir match the mounts of the kernel, and those that come and go with containers,
	// snaps, sessions and jobs.
	fleetingType = lazyregexp.New(`^(proc|sysfs|dev(pts|tmpfs)|cgroup2?|mqueue|nsfs|rpc_pipefs|squashfs|` +
		`fuse\.(fuse-overlayfs|lxcfs|snapfuse|portal|gvfsd-fuse))$`)
	fleetingDir = lazyregexp.New(`^/(proc|sys|dev|run)(/|$)|/\.zfs/|/overlay(2|-containers)?(/|$)|/containers/[0-9a-f]{64}/|` +
		`/(merged|rootfs)(/|$)|` +
		`^/(tmp|var/tmp|snap|var/snap|var/lib/(docker|containerd|containers/storage|kubelet|lx[cd]|incus|machines|snapd))/`)

	unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
)

// entry is a line of fstab or of mountTable.
type entry struct {
	source, dir, kind string
	subtree           string
	options           []string
}

func (e entry) has(option string) bool { return slices.Contains(e.options, option) }

// atBoot reports whether a line of fstab asks for a mount at boot.
func (e entry) atBoot() bool { return !e.has("noauto") || e.has("x-systemd.automount") }

func readFstab() (all []entry, err error) {
	text, err := os.ReadFile("/etc/fstab")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) >= 2 && !strings.HasPrefix(f[0], "#") {
			f = append(f, "", "") // systemd accepts a line without type and options
			all = append(all, entry{source: unescape(f[0]), dir: filepath.Clean(unescape(f[1])), kind: f[2], options: strings.Split(f[3], ",")})
		}
	}
	return all, err
}

// mountTable has the host's mounts, even if this process has a mount namespace of its own.
const mountTable = "/proc/1/mountinfo"

func readMounts() (all []entry, err error) {
	text, err := os.ReadFile(mountTable)
	for line := range strings.Lines(string(text)) {
		ofMount, ofFileSystem, _ := strings.Cut(strings.TrimSpace(line), " - ")
		m, f := strings.Split(ofMount, " "), strings.Split(ofFileSystem, " ")
		if len(m) >= 6 && len(f) >= 3 {
			subtree := strings.TrimSuffix(unescape(m[3]), "//deleted")
			options := strings.Split(m[5]+","+f[2], ",")
			all = append(all, entry{source: unescape(f[1]), dir: unescape(m[4]), kind: f[0], subtree: subtree, options: options})
		}
	}
	return all, err
}

// mounts returns the mounts of the host, without those of containers, sessions and jobs.
func mounts(ctx context.Context) (map[string]Mount, error) {
	fstab, err := readFstab()
	if err != nil {
		return nil, err
	}
	table, err := readMounts()
	if err != nil {
		return nil, err
	}
	for i := range fstab {
		fstab[i].dir = resolve(fstab[i].dir, table)
	}
	all := map[string]Mount{}
	var onDemand []string
	for _, e := range table {
		expires := slices.ContainsFunc(onDemand, func(dir string) bool { return tree.Within(e.dir, dir) })
		fleeting := fleetingType.MatchString(e.kind) || fleetingDir.MatchString(e.dir)
		if !expires && (!fleeting || hasDir(e.dir, fstab)) {
			all[e.dir] = Mount{Type: e.kind, Source: e.source, Subtree: e.subtree, ReadOnly: e.has("ro")}
		}
		if e.kind == "autofs" {
			onDemand = append(onDemand, e.dir)
		}
	}
	return all, markByHand(ctx, all, fstab)
}

// markByHand asks systemd about the mounts that fstab does not request. It removes those that a job or a client mounts for itself.
func markByHand(ctx context.Context, all map[string]Mount, fstab []entry) error {
	var unlisted []string
	for dir, m := range all {
		listed := slices.ContainsFunc(fstab, func(e entry) bool { return e.dir == dir && e.atBoot() })
		dataset := m.Type == "zfs" && !strings.Contains(m.Source, "@") // ZFS mounts all but snapshots
		if dir != "/" && !listed && !dataset && m.Type != "autofs" {
			unlisted = append(unlisted, dir)
		}
	}
	units, err := unit.Mounts(ctx, unlisted)
	for dir, u := range units {
		lineRemoved := u.FromFstab && !hasDir(dir, fstab)
		switch m := all[dir]; {
		case lineRemoved, u.Duty == unit.Optional:
			m.ByHand = true
			all[dir] = m
		case u.Duty != unit.Always:
			delete(all, dir)
		}
	}
	return err
}

// fstabProblems returns the directories that fstab mounts at boot, and by directory the lines that would fail.
func fstabProblems() (problems map[string]string, dirs []string, err error) {
	fstab, err := readFstab()
	if err != nil {
		return nil, nil, err
	}
	table, err := readMounts()
	problems = map[string]string{}
	for _, e := range fstab {
		if !filepath.IsAbs(e.dir) || e.kind == "swap" || !e.atBoot() {
			continue
		}
		e.dir = resolve(e.dir, table)
		dirs = append(dirs, e.dir)
		if text := e.problem(hasDir(e.dir, table)); text != "" {
			problems[e.dir] = text
		}
	}
	return problems, dirs, err
}

// MountProblems returns the lines of fstab that would fail at the next boot, and the mounts that would not return.
func MountProblems(ctx context.Context, ignores func(dir string) bool) (found []string, err error) {
	problems, dirs, err := fstabProblems()
	if err != nil {
		return nil, err
	}
	mounted, err := mounts(ctx)
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		if problems[dir] != "" && !ignores(dir) {
			found = append(found, problems[dir])
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(mounted)) {
		if mounted[dir].ByHand && !ignores(dir) {
			found = append(found, dir+" is mounted, but neither /etc/fstab nor a unit mounts it at boot")
		}
	}
	return found, nil
}

func hasDir(dir string, table []entry) bool {
	return slices.ContainsFunc(table, func(e entry) bool { return e.dir == dir })
}

// resolve follows the links in a mount point. It avoids touching a mounted one, whose server may hang.
func resolve(dir string, table []entry) string {
	if hasDir(dir, table) {
		return dir
	}
	real, _ := filepath.EvalSymlinks(dir) // systemd creates a missing directory
	return cmp.Or(real, dir)
}

// problem says why a line of fstab would stop the boot or lose a mount, or returns "".
func (e entry) problem(mounted bool) string {
	switch {
	case !mounted && (e.has("nofail") || e.has("x-systemd.automount")):
		return ""
	case e.sourceMissing():
		return fmt.Sprintf("/etc/fstab mounts %s from %s, which does not exist", e.dir, e.source)
	case !mounted:
		return fmt.Sprintf("/etc/fstab requires %s, which is not mounted now, so the boot may stop there", e.dir)
	}
	return ""
}

// plainTag matches the tags whose values udev does not escape in the names of its links.
var plainTag = lazyregexp.New(`^((?:PART)?(?:UUID|LABEL))="?([\w.-]+)"?$`)

func (e entry) sourceMissing() bool {
	path := e.source
	if m := plainTag.FindStringSubmatch(path); m != nil {
		path = "/dev/disk/by-" + strings.ToLower(m[1]) + "/" + m[2]
	}
	if !filepath.IsAbs(path) || strings.HasPrefix(path, "//") || path == "/dev/root" || strings.HasPrefix(e.kind, "fuse") {
		return false
	}
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
