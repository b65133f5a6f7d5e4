package host_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

// onBothFileSystems runs a test with the trees on the file system of the adopted paths, and on another.
func onBothFileSystems(t *testing.T, test func(f fixture, same bool)) {
	t.Parallel()
	t.Run("same", func(t *testing.T) { test(installedIn(t, t.TempDir()), true) })
	t.Run("other", func(t *testing.T) {
		f := installedIn(t, t.TempDir())
		f.check(os.Symlink(inMemory(t), f.root+records.TreesDir))
		test(f, false)
	})
}

func (f fixture) beside() []string {
	return hosttest.Must(filepath.Glob(f.root + "/usr/*/.app.theseus-*"))
}

func (f fixture) wantNoDrift() {
	f.Helper()
	if s, drift := f.app(), hosttest.Must(f.Drift(f.Context(), "app")); len(drift)+len(s.Issues) > 0 || s.Switching || disk.Exists(records.Spare(f.root+hosttest.Library)) {
		f.Errorf("%+v, drift %v", s, drift)
	}
}

// Adoption must keep the running program's inode: needrestart restarts a service whose program was deleted,
// and start-stop-daemon identifies a program by its inode.
func TestAdopt_KeepsRunningProgram(t *testing.T) {
	onBothFileSystems(t, func(f fixture, same bool) {
		sh := f.root + hosttest.Library + "/sh"
		f.check(exec.Command("cp", "/bin/sh", sh).Run())
		p, original := f.shell(sh), hosttest.Must(os.Stat(sh))
		wantKept := func(when string) {
			if strings.HasSuffix(p.program(), "(deleted)") || same && !os.SameFile(original, hosttest.Must(os.Stat(sh))) {
				f.Fatalf("%s the process runs %s", when, p.program())
			}
		}
		hosttest.Must(f.adopt(f.build("1.0.0")))
		wantKept("after the adoption")
		f.wantNoDrift()
		hosttest.Must(adopt.Release(f.Context(), f.root, "app"))
		wantKept("after the release")
		if left := f.beside(); same && len(left) > 0 || !same && len(left) != 1 {
			f.Errorf("left: %v", left)
		}
	})
}

func TestSwitch_DeletesFilesSetAsideAtAdoption(t *testing.T) {
	onBothFileSystems(t, func(f fixture, _ bool) {
		hosttest.Must(f.adopt(f.build("1.0.0")))
		f.switchTo(f.stage("1.1.0"))
		if left := f.beside(); len(left) > 0 {
			f.Errorf("left: %v", left)
		}
	})
}

func TestAdopt_KeepsAttributes(t *testing.T) {
	onBothFileSystems(t, func(f fixture, _ bool) {
		data, second := f.root+hosttest.Library+"/share/data", f.root+hosttest.Library+"/share/second"
		// acl encodes user::rwx, user:1:r--, group::---, mask::r--, other::---
		const acl, name = "\x02\x00\x00\x00\x01\x00\x07\x00\xff\xff\xff\xff\x02\x00\x04\x00\x01\x00\x00\x00\x04\x00\x00\x00\xff\xff\xff\xff\x10\x00\x04\x00\xff\xff\xff\xff\x20\x00\x00\x00\xff\xff\xff\xff", "system.posix_acl_access"
		f.check(unix.Setxattr(data, name, []byte(acl), 0))
		f.check(os.Link(data, second))
		f.check(os.Chmod(f.root+"/usr/bin", 0o750))
		hosttest.Must(f.adopt(f.build("1.1.0")))
		got := make([]byte, len(acl))
		unix.Getxattr(data, name, got)
		parent := hosttest.Must(os.Stat(filepath.Dir(hosttest.Must(filepath.EvalSymlinks(f.root + hosttest.Program)))))
		if string(got) != acl || !os.SameFile(hosttest.Must(os.Stat(data)), hosttest.Must(os.Stat(second))) || parent.Mode().Perm() != 0o750 {
			f.Errorf("ACL %q, mode of the parent %v, or the hard link is lost", got, parent.Mode())
		}
	})
}

// The program finds its other files relative to its real path, as $ORIGIN/../lib, a JAR's Class-Path and
// Python's imports do.
func TestAdopt_ProgramFindsFilesByRealPath(t *testing.T) {
	t.Parallel()
	f := installed(t)
	script := func(dir, version string) {
		f.write(dir+hosttest.Program, "#!/bin/sh -e\nhere=$(dirname \"$(readlink -f \"$0\")\"); . \"$here/functions\"; . \"$here/../share/app/settings\"\necho "+version+"\n")
	}
	script(f.root, "1.0.0")
	f.write(f.root+"/usr/bin/functions", "")
	f.write(f.root+"/usr/share/app/settings", "")
	pkg := f.buildWith("1.1.0", func(dir string) []string { script(dir, "1.1.0"); return nil })
	baseline := hosttest.Must(f.adopt(pkg)).Image
	f.switchTo(baseline)
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantRunning("1.1.0")

	// Adopt one of those other files too.
	hosttest.Must(f.adopt(f.buildWith("1.1.0", func(dir string) []string {
		f.write(dir+"/usr/share/app/settings", "")
		return []string{"/usr/share/app/settings"}
	})))
	f.wantNoDrift()
	f.switchTo(baseline)
	f.wantRunning("1.0.0")
}

func TestDrift_IgnoresCacheFiles(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.write(f.root+hosttest.Library+"/__pycache__/old.pyc", "1")
	hosttest.Must(f.adopt(f.build("1.0.0")))
	f.check(os.Remove(f.root + hosttest.Library + "/__pycache__/old.pyc"))
	f.write(f.root+hosttest.Library+"/share/__pycache__/new.pyc", "1")
	f.write(filepath.Dir(hosttest.Must(filepath.EvalSymlinks(f.root+hosttest.Program)))+"/__pycache__/neighbour.pyc", "1")
	f.wantNoDrift()
}

func TestAdopt_Needrestart(t *testing.T) {
	t.Parallel()
	f := installed(t)
	const conf = "/etc/needrestart/conf.d/theseus-app.conf"
	f.check(os.MkdirAll(filepath.Dir(f.root+conf), 0o755))
	hosttest.Must(f.adopt(f.build("1.0.0")))
	f.wantText(f.read(conf), "blacklist_interp", "'"+f.root+hosttest.Library+"'")
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	if disk.Exists(f.root+conf) || disk.Exists(f.root+records.TreesDir+"/app") {
		t.Error("files are left")
	}
}

func TestAdopt_UndoneOnFailure(t *testing.T) {
	t.Parallel()
	for want, fields := range map[string][]string{
		"would not start from a tree":              {"check", `test -e "$THESEUS_NEW/running"`},
		"after its paths were replaced with links": {"healthy", `test ! -L "$THESEUS_ROOT/usr/lib/app"`, "failure-threshold", "1"},
		"was written during the adoption":          {"check", `echo 1.0.0 >> "$THESEUS_ROOT/usr/lib/app/share/data"`},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := installed(t)
			f.check(os.MkdirAll(f.root+records.TreesDir, 0o755))
			f.check(os.Rename(f.root+hosttest.Program, f.root+hosttest.Program+"-real"))
			f.check(os.Symlink("app-real", f.root+hosttest.Program))
			before, original := f.files(), hosttest.Must(os.Stat(f.root+hosttest.Library))
			_, err := f.adopt(f.buildWith("1.1.0", f.withTool, fields...))
			f.wantProblem(err, model.Refused, want)
			if _, err := os.Readlink(f.root + hosttest.Program); err != nil || !slices.Equal(before, f.files()) || !os.SameFile(original, hosttest.Must(os.Lstat(f.root+hosttest.Library))) {
				t.Errorf("files before: %v\nafter: %v", before, f.files())
			}
		})
	}
}

func TestAdoptAgain_UndoneOnFailure(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.switchTo(f.stage("1.1.0"))
	f.write(f.root+hosttest.Tool, "old tool")
	before := f.app()
	pkg := f.buildWith("1.2.0", f.withTool, "healthy", `test ! -L "$THESEUS_ROOT/usr/bin/tool"`, "failure-threshold", "1")
	for _, drifted := range []bool{false, true} {
		if drifted {
			f.write(f.root+hosttest.Library+"/new.so", "")
		}
		_, err := f.adopt(pkg)
		f.wantProblem(err, model.Refused, "after its paths were replaced with links")
		f.wantRunning("1.1.0")
		drift := hosttest.Must(f.Drift(t.Context(), "app"))
		if s := f.app(); s.Image != before.Image || s.Kept != before.Kept || !hosttest.Must(os.Lstat(f.root+hosttest.Tool)).Mode().IsRegular() || len(drift) > 0 != drifted {
			t.Errorf("%+v, drift %v", s, drift)
		}
	}
}

// The service keeps data in its tree, which can happen if an earlier release of Theseus adopted it.
func TestRelease_KeepsDataWrittenInTree(t *testing.T) {
	onBothFileSystems(t, func(f fixture, same bool) {
		pkg := f.build("1.0.0")
		hosttest.Must(f.adopt(pkg))
		p := f.shell("sh")
		p.do("cd -P " + f.root + hosttest.Library + "; mkdir data; exec 3> data/wal; echo 1 >&3")
		f.wantText(strings.Join(hosttest.Must(f.Drift(f.Context(), "app")), "\n"), "theseus service release app")
		_, err := f.adopt(pkg)
		f.wantProblem(err, model.Refused, "run `theseus service release app")

		real := hosttest.Must(filepath.EvalSymlinks(f.root + hosttest.Library))
		if !same {
			_, err = adopt.Release(f.Context(), f.root, "app")
			f.wantProblem(err, model.Refused, "stop the service")
			p.do("cd /; exec 3>&-")
		}
		hosttest.Must(adopt.Release(f.Context(), f.root, "app"))
		if !same {
			p.do("exec 3>> " + f.root + hosttest.Library + "/data/wal")
		}
		p.do("echo 2 >&3; echo 3 >> " + real + "/data/wal")
		if got := f.read(hosttest.Library + "/data/wal"); got != "1\n2\n3" {
			f.Errorf("the data: %q", got)
		}
	})
}

func TestDrift_FileWrittenNextToRealPath(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.write(hosttest.Must(filepath.EvalSymlinks(f.root+hosttest.Program))+".state", "1")
	_, err := f.adopt(f.build("1.0.0"))
	f.wantProblem(err, model.Refused, "move that file to "+f.root+hosttest.Program+".state")
	_, err = adopt.Release(t.Context(), f.root, "app")
	const order = "stop the service, move that file to %s.state, run `theseus service release app --root %s`, and only then start"
	f.wantProblem(err, model.Refused, fmt.Sprintf(order, f.root+hosttest.Program, f.root))
	f.wantText(strings.Join(hosttest.Must(f.Drift(t.Context(), "app")), "\n"), err.Error())
	f.check(os.Rename(hosttest.Must(filepath.EvalSymlinks(f.root+hosttest.Program))+".state", f.root+hosttest.Program+".state"))
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	f.wantPlain()
}

// An interpreter may load its code from the old tree's real path, without keeping any file open.
func TestAdoptAgain_KeepsReplacedTree(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	real := hosttest.Must(filepath.EvalSymlinks(f.root + hosttest.Library))
	f.check(os.Remove(f.root + hosttest.Library + "/link"))
	hosttest.Must(f.adopt(f.build("1.0.0")))
	f.check(f.Prune(t.Context(), "app", nil))
	if !disk.Exists(real) {
		t.Fatal("the tree that runs was deleted")
	}
	f.switchTo(f.stage("1.1.0"))
	if f.check(f.Prune(t.Context(), "app", nil)); disk.Exists(real) {
		t.Error("the tree stays after a restart")
	}
}

func TestPrune_KeepsWrittenFiles(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	f.switchTo(f.stage("1.1.0"))
	f.write(f.root+hosttest.Library+"/orders", "1")
	f.switchTo(baseline)
	f.check(f.Prune(t.Context(), "app", nil))
	notes := hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	if kept := hosttest.Must(filepath.Glob(f.root + records.TreesDir + "/app/*" + hosttest.Library + "/orders")); len(kept) != 1 {
		t.Errorf("kept: %v", kept)
	}
	f.wantText(strings.Join(notes, "\n"), "into which files were written")
}

func TestInstall_KeepsLinksToData(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.write(f.root+"/var/lib/app/orders", "1")
	for _, name := range []string{"/data", "/logs"} {
		f.check(os.Symlink(f.root+"/var/lib/app", f.root+hosttest.Library+name))
	}
	hosttest.Must(f.adopt(f.build("1.0.0")))
	own := f.buildWith("1.1.0", func(dir string) []string { f.write(dir+hosttest.Library+"/data/sample", ""); return nil })
	f.wantProblem(f.install(own), model.Refused, "has its own /usr/lib/app/data")
	pkg := f.buildWith("1.1.0", func(dir string) []string { f.check(os.Mkdir(dir+hosttest.Library+"/logs", 0o755)); return nil })
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantText(f.read(hosttest.Library+"/data/orders")+f.read(hosttest.Library+"/logs/orders"), "11")
}

func TestAdopt_SameImageOnEachHost(t *testing.T) {
	t.Parallel()
	_, one := adopted(t)
	f := installed(t)
	f.write(f.root+"/usr/bin/neighbour", "")
	if other := hosttest.Must(f.adopt(f.build("1.0.0"))).Image; other != one {
		t.Errorf("%s and %s", one, other)
	}
}

func TestAdopt_ParentsInTreeAreReadOnly(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.check(os.Chmod(f.root+"/usr/bin", 0o775))
	want := os.FileMode(0o755)
	if os.Geteuid() == 0 {
		want = 0o555
		f.check(os.Chown(f.root+"/usr/bin", 65534, 65534))
	}
	hosttest.Must(f.adopt(f.build("1.0.0")))
	if got := hosttest.Must(os.Stat(filepath.Dir(hosttest.Must(filepath.EvalSymlinks(f.root + hosttest.Program))))).Mode().Perm(); got != want {
		t.Errorf("mode %v, want %v", got, want)
	}
}

func TestAdopt_ServiceWritesToParentDirectory(t *testing.T) {
	t.Parallel()
	f := installed(t)
	pkg := f.build("1.0.0")
	f.shell("sh", "-s", f.root+hosttest.Program).do("exec 3> " + f.root + "/usr/bin/state")
	_, err := f.adopt(pkg)
	f.wantProblem(err, model.Refused, "/usr/bin/state open for writing")
	f.wantProblem(err, model.Refused, "--allow-writable-parent")

	file := hosttest.Must(os.Open(pkg))
	defer file.Close()
	plans, _, err := adopt.PlanAdoption(t.Context(), file, hosttest.Must(file.Stat()).Size(), adopt.Options{Root: f.root, AllowWritableParent: true})
	f.check(err)
	hosttest.Must(plans[0].Adopt(t.Context()))
	f.check(os.Remove(f.root + hosttest.Library + "/link"))
	hosttest.Must(f.adopt(pkg)) // a later adoption does not need the flag again
}
