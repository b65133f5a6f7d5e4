package self

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// Check returns a finding for each hook that cannot be executed.
func (p HookPaths) Check() (found []model.Finding) {
	for _, one := range []struct{ name, path string }{{"drain hook", p.Drain}, {"post hook", p.Post}} {
		if one.path == "" {
			continue
		}
		if err := runnable(one.path); err != nil {
			remedy := "put an executable file there, or start the member without it"
			if errors.Is(err, child.ErrNoexec) {
				remedy = "remount it with exec, or move the hook to another file system"
			}
			found = append(found, model.Finding{Name: preflight.Prerequisites, Severity: model.Hard,
				What:   one.name + ": " + one.path + ": " + err.Error(),
				Remedy: remedy})
		}
	}
	return found
}

// runnable returns an error unless the kernel lets this process execute a file.
func runnable(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("there is no such file")
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return errors.New("it is not a file")
	case child.Noexec(path):
		return child.ErrNoexec
	}
	if err := unix.Faccessat(unix.AT_FDCWD, path, unix.X_OK, unix.AT_EACCESS); err != nil {
		return fmt.Errorf("this process may not execute it: %w", err)
	}
	return nil
}
