package adopt

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// checkVersion refuses files that changed after the service's process started. They would otherwise be
// recorded under the version that the old process reports.
func (a adopter) checkVersion(ctx context.Context, current records.Tree) (notes []string, err error) {
	if a.earlier.Format == 0 {
		return nil, a.checkRestarted()
	}
	if a.earlier.Unfinished != "" || current.Image == "" || !manifest.SameVersion(a.version, current.Manifest.Version) {
		return nil, nil // a different version shows that the service was restarted
	}
	written, _ := tree.Written(a.TreeDir(current.Image), a.Index(current.Image)) // ignore the error: adopting again is how a lost index is repaired
	changed := slices.Concat(lists.Without(a.earlier.Paths, a.Linked),
		slices.DeleteFunc(written, func(path string) bool { return !instance.IsCode(a.Root + path) }))
	if len(changed) == 0 {
		return nil, nil
	}
	pids, err := a.processes(ctx, current)
	if err != nil {
		return nil, err
	}
	if len(pids) == 0 {
		return []string{fmt.Sprintf("warning: %s has changed, and no running process was found to confirm that it is version %s: restart the service, and if it then reports another version, %s",
			a.Root+changed[0], a.version, a.AdoptAgain())}, nil
	}
	for _, path := range changed {
		i := slices.IndexFunc(pids, func(pid int) bool { return startedBeforeChange(pid, a.Root+path) })
		if i < 0 {
			continue
		}
		keep := "undo the change"
		if slices.Contains(a.earlier.Paths, path) && !a.Linked(path) {
			keep = a.Relink(path)
		}
		return nil, host.Refused("%s was not adopted again, because %s has changed since process %d started, and may not be version %s. To stay on %[4]s, %s. To change to the installed files, restart the service yourself and repeat this command",
			a.Name, a.Root+path, pids[i], a.version, keep)
	}
	return nil, nil
}

// checkRestarted refuses a first adoption if the program was updated and not restarted since.
func (a adopter) checkRestarted() error {
	p := instance.NewProver(a.Service, records.Tree{Manifest: a.Manifest})
	for _, pid := range proc.All() {
		if program := proc.Executable(pid); program.Deleted && p.Adopted(program.Path) && disk.Exists(program.Path) {
			return host.Refused("%s was not adopted: its program was replaced without a restart; %s, so the installed files may not be version %s: restart the service first", a.Name, program, a.version)
		}
	}
	return nil
}

// processes returns the processes of the service's unit. Without a unit, it returns the processes that run
// adopted files.
func (a adopter) processes(ctx context.Context, current records.Tree) ([]int, error) {
	if name := a.Manifest.Unit; name != "" {
		return unit.Unit{Name: name, Timeout: time.Minute}.Processes(ctx)
	}
	p := instance.NewProver(a.Service, current)
	return slices.DeleteFunc(proc.All(), func(pid int) bool {
		trace, _ := p.Trace(proc.Uses(pid))
		return trace.Path == "" || pid == os.Getpid()
	}), nil
}

// startedBeforeChange reports whether a process started before a file was last changed. It uses the file's
// ctime, because a package manager sets the mtime.
func startedBeforeChange(pid int, file string) bool {
	started, runs := proc.StartTime(pid)
	earlier := func(info os.FileInfo, err error) bool {
		return err != nil || started.Before(time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix()))
	}
	return runs && (earlier(os.Lstat(file)) || earlier(os.Stat(file)))
}
