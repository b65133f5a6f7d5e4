package child

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/landlock-lsm/go-landlock/landlock"
	ll "github.com/landlock-lsm/go-landlock/landlock/syscall"
	"golang.org/x/sys/unix"
)

// Files lists the files that a command may access, enforced by Landlock. The command also loses all
// capabilities, cannot gain privileges, and can inspect or signal only its own descendants. On a kernel
// without Landlock file access is unrestricted, which Lacking reports.
type Files struct {
	Own    string   // writable directory
	Read   []string // files and directory trees that may be read and executed
	Hidden []string // paths below the Read directories that are excluded
}

// System returns the directories of system binaries, libraries and configuration, and the kernel's pseudo
// file systems.
func System() []string {
	return []string{"/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32", "/etc", "/proc", "/sys", "/dev", "/run/systemd/resolve", "/run/resolvconf"}
}

// restrict applies the restrictions to the calling thread and its future children.
func (f Files) restrict() error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs for the command: %w", err)
	}
	// On exec, root regains the capabilities of the bounding set, and other users those of the ambient set,
	// so clear both sets.
	for c := uintptr(0); unix.Prctl(unix.PR_CAPBSET_DROP, c, 0, 0, 0) == nil; c++ {
		continue
	}
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return fmt.Errorf("drop the command's capabilities: %w", err)
	}
	conf := landlock.V6
	conf.HandledAccessNet = 0 // do not restrict the network
	rules, flags, err := conf.BestEffort().NewRulesetFD(f.rules()...)
	if err != nil {
		return fmt.Errorf("restrict the command's file access: %w", err)
	}
	if rules < 0 {
		return nil // the kernel has no Landlock
	}
	defer unix.Close(rules)
	if err := ll.LandlockRestrictSelf(rules, flags); err != nil {
		return fmt.Errorf("restrict the command's file access: %w", err)
	}
	return nil
}

func (f Files) rules() []landlock.Rule {
	own := landlock.RWDirs(f.Own)
	if abi, err := ll.LandlockGetABIVersion(); err == nil && abi > 1 {
		own = own.WithRefer() // allow moving files between subdirectories of the writable directory
	}
	all := []landlock.Rule{own, landlock.RWFiles("/dev/null", "/dev/zero", "/dev/full").IgnoreIfMissing()}
	hidden := resolveLinks(f.Hidden)
	for _, path := range resolveLinks(f.Read) {
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			all = append(all, landlock.ROFiles(path).IgnoreIfMissing()) // a file that is listed explicitly overrides Hidden
			continue
		}
		all = append(all, readable(path, hidden)...)
	}
	return all
}

// resolveLinks resolves the symlinks in paths, and drops paths that do not exist.
func resolveLinks(paths []string) (all []string) {
	for _, path := range paths {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			all = append(all, real)
		}
	}
	return all
}

// readable returns rules that allow reading path, except for the hidden paths. Landlock has no deny rules, so
// it allows each sibling of a hidden path instead. Symlinks are skipped, because Landlock checks their
// targets.
func readable(path string, hidden []string) (all []landlock.Rule) {
	if slices.ContainsFunc(hidden, func(h string) bool { return within(path, h) }) {
		return nil
	}
	info, err := os.Lstat(path)
	switch {
	case err != nil || info.Mode()&fs.ModeSymlink != 0:
		return nil
	case !info.IsDir():
		return []landlock.Rule{landlock.ROFiles(path).IgnoreIfMissing()}
	case !slices.ContainsFunc(hidden, func(h string) bool { return within(h, path) }):
		return []landlock.Rule{landlock.RODirs(path).IgnoreIfMissing()}
	}
	entries, _ := os.ReadDir(path) // an unreadable directory gets no rules
	for _, e := range entries {
		all = append(all, readable(filepath.Join(path, e.Name()), hidden)...)
	}
	return all
}

// within reports whether path is dir or below it.
func within(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// signalsABI is the first version of Landlock that also restricts signals.
const signalsABI = 6

// Lacking describes each isolation feature that is unavailable on this host, with the reason.
func Lacking() (missing []string) {
	if abi, err := ll.LandlockGetABIVersion(); err != nil {
		missing = append(missing, fmt.Sprintf("Landlock cannot be used: %v", err))
	} else if abi < signalsABI {
		missing = append(missing, "Landlock cannot keep child processes from sending signals to the daemon: that requires Linux 6.12 or later")
	}
	g, err := newGroup()
	if err != nil {
		missing = append(missing, err.Error())
	}
	g.remove()
	return missing
}
