package host_test

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

// wantAccess compares the mode and the owner of a file.
func (f fixture) wantAccess(file string, mode os.FileMode, id int) {
	f.Helper()
	info := hosttest.Must(os.Stat(file))
	stat := info.Sys().(*syscall.Stat_t)
	got, want := fmt.Sprint(info.Mode().Perm(), stat.Uid), fmt.Sprint(mode, id)
	if got != want {
		f.Errorf("%s has %s, want %s", file, got, want)
	}
}

func TestUpgrade_KeepsPrivateFiles(t *testing.T) {
	t.Parallel()
	f := installed(t)
	self, user := os.Geteuid(), os.Geteuid()
	if self == 0 {
		user = 12345
	}
	data := f.root + hosttest.Library + "/share/data"
	f.check(os.Chown(data, user, -1))
	f.check(os.Chmod(data, 0o600))
	f.check(os.Chmod(f.root+hosttest.Library, 0o750))
	f.check(os.Chmod(f.root+"/usr/bin", 0o710))
	hosttest.Must(f.adopt(f.build("1.0.0")))
	s := records.Service{Root: f.root, Name: "app"}
	for _, version := range []string{"1.1.0", "1.1.1"} {
		image := f.stage(version)
		f.wantAccess(s.TreeDir(image)+hosttest.Library+"/share/data", 0o500, user)
		f.wantAccess(s.TreeDir(image)+hosttest.Library+"/share", 0o755, self)
		f.wantAccess(s.TreeDir(image)+hosttest.Library, 0o750, self)
		f.wantAccess(s.TreeDir(image)+"/usr/bin", 0o710, self)
		f.wantAccess(s.Index(image), 0o600, self)
		f.switchTo(image)
		f.wantNoDrift()
	}
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	f.wantAccess(data, 0o700, user)
}

func TestUpgrade_ProtectedAfterStaging(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	pkg := f.build("1.1.0")
	f.check(f.install(pkg))
	f.check(os.Chmod(f.root+hosttest.Library+"/share/data", 0o640))
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantAccess(f.root+hosttest.Library+"/share/data", 0o550, os.Geteuid())
}

func TestAdopt_LinkIntoPrivateDirectory(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.check(os.Mkdir(f.root+"/private", 0o700))
	f.check(os.Rename(f.root+hosttest.Library, f.root+"/private/app"))
	f.check(os.Symlink(f.root+"/private/app", f.root+hosttest.Library))
	_, err := f.adopt(f.build("1.0.0"))
	f.wantProblem(err, model.Refused, "leads into "+f.root+"/private, which other users cannot enter")
	f.check(os.Chmod(f.root+hosttest.Library, 0o750))
	hosttest.Must(f.adopt(f.build("1.0.0")))
}

func TestAdopt_InstallsIntoPrivateDirectory(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.check(os.Remove(f.root + "/running"))
	f.check(os.Remove(f.root + hosttest.Program))
	f.check(os.RemoveAll(f.root + hosttest.Library))
	f.check(os.Mkdir(f.root+hosttest.Library, 0o700))
	hosttest.Must(f.adopt(f.build("1.0.0")))
	f.wantAccess(f.root+hosttest.Library, 0o700, os.Geteuid())
}
