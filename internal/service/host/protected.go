package host

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// CheckProtected returns an error if a user other than root and this one can change a file or one
// of the directories between it and top. What does not exist is protected if its directory is.
func CheckProtected(top, file string) error {
	if err := checkOwners(top, file); err != nil {
		return err
	}
	realTop, _ := filepath.EvalSymlinks(top)
	if real, err := filepath.EvalSymlinks(file); err == nil && real != file {
		return checkOwners(realTop, real)
	}
	return nil
}

func checkOwners(top, file string) error {
	for path := file; path != top && path != filepath.Dir(path); path = filepath.Dir(path) {
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() || info.Mode()&0o022 != 0 {
			return refused("a user other than root can change %s, so root does not rely on it: check it, and run `chown root %[1]s; chmod go-w %[1]s`", path)
		}
	}
	return nil
}

// CheckProtected returns an error unless the service is adopted, and only root can change its
// records and its env file. They decide what the helper runs.
func (l Local) CheckProtected(name string) error {
	s := l.service(name)
	if _, err := s.readAdoption(); err != nil {
		return err
	}
	for _, file := range []string{s.file(adoptionFile), s.envFile(), s.backups()} {
		if err := CheckProtected(s.root, file); err != nil {
			return err
		}
	}
	return nil
}
