package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// CheckProtected returns an error if a user other than root and this one can change a file, or a directory
// between it and top. A missing file is protected if its directory is.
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
			return host.Refused("a user other than root can change %s, so root does not trust it: "+
				"check it, and run `chown root %[2]s; chmod go-w %[2]s`", path, shellword.Quote(path))
		}
	}
	return nil
}
