package deploy

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/proc"
)

// rootDirectory is the use of a directory as the root of a process.
const rootDirectory proc.Kind = "is confined to"

type inode struct{ device, number uint64 }

func inodeOf(info fs.FileInfo) inode {
	stat := info.Sys().(*syscall.Stat_t)
	return inode{uint64(stat.Dev), stat.Ino}
}

func procFile(pid int, name string) string { return "/proc/" + strconv.Itoa(pid) + "/" + name }

// usesOf returns, for each adopted path, its uses by all other processes. This process's ancestors, such as
// the operator's shell, are allowed to have the path as their working directory or on their command line.
func usesOf(places []place) map[string][]use { return usesBy(proc.All(), places) }

// usesBy is like usesOf for some processes.
func usesBy(pids []int, places []place) map[string][]use {
	inodes := map[inode]string{}
	for _, p := range places {
		for path, info := range p.files {
			inodes[inodeOf(info)] = path
		}
	}
	uses, callers := map[string][]use{}, ancestors()
	ownMounts, _ := os.Readlink("/proc/self/ns/mnt")
	for _, pid := range pids {
		if pid == os.Getpid() {
			continue
		}
		mounts, _ := os.Readlink(procFile(pid, "ns/mnt")) // the process may have ended
		root, _ := os.Readlink(procFile(pid, "root"))
		all := proc.Uses(pid)
		if root != "/" && mounts == ownMounts {
			all = append(all, proc.Use{PID: pid, Kind: rootDirectory, Path: root})
		}
		for _, u := range all {
			if slices.Contains(callers, pid) && (u.Kind == proc.Directory || u.Kind == proc.Argument) {
				continue
			}
			path := ""
			if mounts != ownMounts { // a container or a sandbox has its own names for the files
				path = byInode(u, inodes)
			} else if u.Kind == proc.Argument {
				u.Path, _ = filepath.EvalSymlinks(u.Path)
			}
			for _, p := range places {
				switch {
				case path != "" && tree.Within(path, p.path):
					uses[p.path] = append(uses[p.path], use{u, path})
				case mounts != ownMounts:
				case tree.Within(u.Path, p.real):
					uses[p.path] = append(uses[p.path], use{u, p.path + u.Path[len(p.real):]})
				case u.Kind == rootDirectory && u.Path != "" && tree.Within(p.real, u.Path):
					uses[p.path] = append(uses[p.path], use{u, p.path})
				}
			}
		}
	}
	return uses
}

// byInode returns the host path of a file that a process in another mount namespace uses, or "".
func byInode(u proc.Use, inodes map[inode]string) string {
	file, name := u.Path, ""
	if u.Deleted {
		file, name = filepath.Split(file)
	}
	info, err := os.Stat(procFile(u.PID, "root") + file)
	if err != nil || inodes[inodeOf(info)] == "" {
		return ""
	}
	return filepath.Join(inodes[inodeOf(info)], name)
}

func ancestors() (pids []int) {
	for pid := os.Getpid(); pid > 1; {
		pids = append(pids, pid)
		status, _ := os.ReadFile(procFile(pid, "status"))
		_, parent, _ := strings.Cut(string(status), "\nPPid:")
		pid = 0
		fmt.Sscan(parent, &pid)
	}
	return pids
}

func describe(pid int) string {
	name, _ := os.ReadFile(procFile(pid, "comm"))
	return fmt.Sprintf("process %d (%.20q)", pid, strings.TrimSpace(string(name)))
}

// inUse finds the files that are open for writing, and the files and directories that a process uses through
// its working directory or a changed root.
func inUse(uses []use) (found []finding) {
	for _, u := range uses {
		switch {
		case tree.IsCache(u.path):
		case u.Written:
			found = slices.Insert(found, 0, finding{path: u.path, why: "is open for writing in " + describe(u.PID)})
		case u.Kind == proc.Directory:
			found = append(found, finding{path: u.path, why: "is the working directory of " + describe(u.PID), shallow: true})
		case u.Kind == rootDirectory:
			found = append(found, finding{path: u.path, why: "is used under the changed root of " + describe(u.PID) + ", where a link to a tree would be broken"})
		}
	}
	return found
}

// WriterOf describes a file at or below the path real that a process has open for writing, or uses as its
// working directory. It returns "" if there is none.
func WriterOf(real string) (string, error) {
	p, err := Adoptee{}.place(real)
	if found := inUse(usesOf([]place{p})[real]); err == nil && len(found) > 0 {
		return found[0].path + " " + found[0].why, nil
	}
	return "", err
}

// InUse reports whether a process uses a file at or below the given real path. It also reports true if the
// check fails.
func InUse(real string) bool {
	p, err := Adoptee{}.place(real)
	return err != nil || len(usesOf([]place{p})) > 0
}
