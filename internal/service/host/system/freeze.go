package system

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/model"
)

// Patch is the directory of one patch. It holds a copy of apt's lists and the downloaded packages,
// so that a later refresh cannot change what is installed.
type Patch struct{ Dir string }

func (p Patch) file(name string) string { return filepath.Join(p.Dir, name) }

// Resolve refreshes apt's lists and copies them. It returns the packages that Install will change, and
// the names of those whose updates stay pending.
func (p Patch) Resolve(ctx context.Context, c Config, securityOnly bool) (changes []model.PackageChange, leftOut []string, err error) {
	if err := CheckDpkg(ctx); err != nil {
		return nil, nil, err
	}
	if _, err := run(ctx, "apt-get", "update", "--quiet", "-o", "APT::Update::Error-Mode=any"); err != nil {
		return nil, nil, fmt.Errorf("refresh the package lists: %w; repair the repository or its entry in /etc/apt", err)
	}
	pending, err := Pending(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	if securityOnly {
		pending = slices.DeleteFunc(pending, func(one model.PackageChange) bool { return !one.Security && one.LeftOut == "" })
	}
	changes, leftOut, err = p.resolve(ctx, pending, "install that update by hand in a maintenance, or name it under exclude in "+ConfigFile, p.copyLists)
	// The origin of an update that apt keeps back is not known, so it may be a security update.
	return changes, slices.DeleteFunc(leftOut, func(name string) bool {
		return securityOnly && slices.ContainsFunc(pending, func(one model.PackageChange) bool {
			return one.Name == name && !one.Security && one.LeftOut != keptBack
		})
	}), err
}

// resolve adds the dependencies of the pending updates that are not left out. prepare gives apt its
// configuration and lists, and remedy is for an update that cannot be installed.
func (p Patch) resolve(ctx context.Context, pending []model.PackageChange, remedy string, prepare func() error) (changes []model.PackageChange, leftOut []string, err error) {
	var wanted []model.PackageChange
	for _, one := range pending {
		if one.LeftOut != "" {
			leftOut = append(leftOut, one.Name)
		} else {
			wanted = append(wanted, one)
		}
	}
	if len(wanted) == 0 {
		return nil, leftOut, nil
	}
	if err := prepare(); err != nil {
		return nil, nil, fmt.Errorf("prepare apt's lists: %w", err)
	}
	if changes, err = p.addDependencies(ctx, wanted, pending, remedy); err != nil {
		return nil, nil, err
	}
	return changes, leftOut, p.checkSpace(ctx, changes)
}

// Download fetches the packages of Resolve. They and the lists are then durable, because after a power
// cut the repository may be out of reach.
func (p Patch) Download(ctx context.Context, changes []model.PackageChange) error {
	if _, err := run(ctx, "apt-get", append(p.installArgs(changes), "--download-only")...); err != nil {
		return fmt.Errorf("download the updates: %w", err)
	}
	return tree.Sync(p.Dir)
}

// installArgs returns apt-get's arguments. New packages come in as dependencies, so that apt marks
// them as automatically installed.
func (p Patch) installArgs(changes []model.PackageChange) []string {
	args := []string{"--config-file", p.file("apt.conf"), "--quiet", "--yes", "install", "--only-upgrade", "--no-remove"}
	for _, one := range changes {
		if one.From != "" {
			args = append(args, one.Name+"="+one.To)
		}
	}
	return args
}

func (p Patch) copyLists() error {
	if err := p.configureApt(""); err != nil {
		return err
	}
	entries, err := os.ReadDir(aptLists)
	if err != nil {
		return err
	}
	for _, e := range entries {
		from, to := filepath.Join(aptLists, e.Name()), p.file("lists/"+e.Name())
		// apt replaces a list by a rename. That of a local repository is a symbolic link.
		if e.IsDir() || e.Name() == "lock" || e.Type().IsRegular() && os.Link(from, to) == nil {
			continue
		}
		content, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(to, content, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// configureApt gives apt directories of its own. more holds further lines of its configuration.
func (p Patch) configureApt(more string) error {
	if err := errors.Join(os.MkdirAll(p.file("lists/partial"), 0o755), os.MkdirAll(p.file("debs/partial"), 0o755)); err != nil {
		return err
	}
	return durable.WriteBytes(p.file("apt.conf"), 0o644, fmt.Appendf(nil, `Dir::State::lists "%[1]s/lists";
Dir::Cache::archives "%[1]s/debs";
Dir::Cache::pkgcache "%[1]s/pkgcache.bin";
Dir::Cache::srcpkgcache "%[1]s/srcpkgcache.bin";
APT::Get::AutomaticRemove "false";
DPkg::Lock::Timeout "-1";
DPkg::Use-Pty "false";
DPkg::Options { "--force-confdef"; "--force-confold"; };
%s`, p.Dir, more))
}

// addDependencies adds the dependencies of wanted. It refuses a removal, and a dependency on an update that is left out.
func (p Patch) addDependencies(ctx context.Context, wanted, pending []model.PackageChange, remedy string) ([]model.PackageChange, error) {
	args := slices.DeleteFunc(p.installArgs(wanted), func(arg string) bool { return arg == "--no-remove" })
	out, err := run(ctx, "apt-get", append(args, "--simulate")...)
	if err != nil {
		return nil, fmt.Errorf("resolve the updates: %w; %s", err, remedy)
	}
	changes, removed := parseSimulation(out)
	if len(removed) > 0 {
		return nil, fmt.Errorf("an update would remove %s: %s", hazard.List(removed, 5), remedy)
	}
	for _, one := range pending {
		if one.LeftOut != "" && slices.ContainsFunc(changes, func(c model.PackageChange) bool { return c.Name == one.Name }) {
			return nil, fmt.Errorf("another update needs %s %s, which is left out (%s): allow it, or name the other package under exclude in %s", one.Name, one.To, one.LeftOut, ConfigFile)
		}
	}
	return changes, nil
}

// checkSpace refuses updates that may not fit. dpkg keeps the old files of one package at a time.
func (p Patch) checkSpace(ctx context.Context, changes []model.PackageChange) error {
	args, isNew := []string{"--config-file", p.file("apt.conf"), "show"}, map[string]bool{}
	for _, one := range changes {
		name, _, _ := strings.Cut(one.Name, ":")
		args, isNew[name] = append(args, one.Name+"="+one.To), one.From == ""
	}
	out, err := run(ctx, "apt-cache", args...)
	if err != nil {
		return err
	}
	var name string
	var added, largest int64
	for line := range strings.Lines(out) {
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); field {
		case "Package":
			name = value
		case "Installed-Size":
			kib, _ := strconv.ParseInt(value, 10, 64) // apt too takes an invalid size for 0
			if largest = max(largest, kib<<10); isNew[name] {
				added += kib << 10
			}
		}
	}
	if err := checkFree("/usr", added+largest+64<<20, "free some space"); err != nil || !HasKernel(changes) {
		return err
	}
	// update-initramfs writes the new image beside the old one.
	return checkFree("/boot", largestFile("/boot/vmlinuz-*")+2*largestFile("/boot/initrd.img-*"), "remove old kernels with `apt-get autoremove`")
}

// HasKernel reports whether changes include a kernel.
func HasKernel(changes []model.PackageChange) bool {
	return slices.ContainsFunc(changes, func(p model.PackageChange) bool { return strings.HasPrefix(p.Name, "linux-image-") })
}

func largestFile(pattern string) (size int64) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			size = max(size, info.Size())
		}
	}
	return size
}

func checkFree(dir string, needed int64, remedy string) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("find the free space of %s: %w", dir, err)
	}
	if free := int64(fs.Bavail) * int64(fs.Bsize); free < needed {
		return fmt.Errorf("the updates need %d MiB in %s, and %d MiB are free: %s", needed>>20+1, dir, free>>20, remedy)
	}
	return nil
}
