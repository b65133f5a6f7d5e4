package host_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
)

// unprivileged runs do with the file permissions of a user other than root.
func unprivileged(do func()) {
	if os.Geteuid() == 0 {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		unix.Setfsuid(65534)
		defer unix.Setfsuid(0)
	}
	do()
}

func TestDrift_NamesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	const name, link, target = hosttest.Library + "/caf\xe9", hosttest.Library + "/donn\xe9es", "/srv/donn\xe9es"
	f := installed(t)
	f.write(f.root+name, "text")
	f.write(f.root+"/usr/lib/voisin\xe9", "a neighbour")
	f.check(os.Symlink(f.root+target, f.root+link))
	withName := func(dir string) []string {
		f.write(dir+name, "text")
		return nil
	}
	old := hosttest.Must(f.adopt(f.buildWith("1.0.0", withName))).Image
	pkg := f.buildWith("1.1.0", withName)
	f.check(f.install(pkg))
	for _, image := range []string{f.imageOf(pkg), old} {
		f.switchTo(image)
		if drift := hosttest.Must(f.Drift(t.Context(), "app")); len(drift) > 0 {
			t.Errorf("drift: %q", drift)
		}
		if got, err := os.Readlink(f.root + link); got != f.root+target {
			t.Errorf("the link leads to %q: %v", got, err)
		}
	}
}

func TestServices_InaccessibleLinkIsNotAnIssue(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.check(os.Chmod(filepath.Dir(f.root), 0o755))
	f.check(os.Chmod(f.root+"/usr/bin", 0))
	defer os.Chmod(f.root+"/usr/bin", 0o755)
	unprivileged(func() {
		local := records.OpenLocal(host.Config{Root: f.root})
		if all := hosttest.Must(local.Services(t.Context())); len(all) != 1 || len(all[0].Issues) > 0 {
			t.Errorf("%+v", all)
		}
		f.wantText(strings.Join(hosttest.Must(deploy.Drift(t.Context(), local, "app")), "\n"), hosttest.Program+" cannot be checked")
	})
}

func TestAdoptAgain_FilesNewerThanProcess(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"replaced link", "changed script"} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()
			f, _ := adopted(t)
			pkg := f.build("1.0.0")
			f.shell("sh", "-s", f.root+hosttest.Program).do("exec 3< " + f.root + hosttest.Program)
			time.Sleep(50 * time.Millisecond) // at least one tick of the clocks of files and processes
			if change == "replaced link" {
				f.check(os.Remove(f.root + hosttest.Program))
			}
			f.write(f.root+hosttest.Program, "#!/bin/sh\necho 0.9.0\n")
			_, err := f.adopt(pkg)
			f.wantProblem(err, model.Refused, "may not be version 1.0.0")

			f.write(f.root+"/running", "0.9.0\n") // a restart
			if done := hosttest.Must(f.adopt(pkg)); done.Version != "0.9.0" {
				t.Errorf("%+v", done)
			}
		})
	}
}

func TestDrift_SuggestedCommandRestoresLink(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.check(os.Remove(f.root + hosttest.Program))
	f.check(os.Remove(f.root + hosttest.Library))
	f.write(f.root+hosttest.Library+"/orders", "1")
	for _, drift := range hosttest.Must(f.Drift(t.Context(), "app")) {
		f.check(exec.Command("sh", "-c", strings.Split(drift, "`")[1]).Run())
	}
	f.wantNoDrift()
	f.wantFiles("1.0.0")
	f.wantText(f.read(records.ReplacedFile(hosttest.Library)+"/orders"), "1")
}

func TestInspect_DroppedFiles(t *testing.T) {
	t.Parallel()
	f := installed(t)
	with := func(version string, names ...string) string {
		return f.buildWith(version, func(dir string) []string {
			for _, name := range names {
				f.write(dir+hosttest.Library+name, "")
			}
			return nil
		})
	}
	for _, name := range []string{"/local_settings.py", "/obsolete.py", "/app-1.0.jar", "/__pycache__/a.pyc"} {
		f.write(f.root+hosttest.Library+name, "")
	}
	hosttest.Must(f.adopt(with("1.0.1", "/obsolete.py")))
	inspect := func(pkg string) (found map[model.Severity]string) {
		f.check(f.install(pkg))
		found = map[model.Severity]string{}
		for _, finding := range hosttest.Must(f.Inspect(t.Context(), "app", f.imageOf(pkg))).Findings {
			found[finding.Severity] += finding.Name + ": " + finding.What
		}
		return found
	}
	next, removes := with("1.1.0", "/app-1.1.jar"), "drift: the upgrade removes "+f.root+hosttest.Library
	found := inspect(next)
	f.wantText(found[model.Soft], removes+"/local_settings.py, which")
	f.wantText(found[model.Advice], removes+"/app-1.0.jar, which")

	f.switchTo(f.imageOf(next))
	if found := inspect(with("1.2.0")); len(found) > 0 {
		t.Errorf("from a package's tree: %v", found)
	}
}

// Reinstalled files with the same contents but other modification times have the same digest, but cannot be
// used in place of the tree.
func TestAdoptAgain_SameFilesReinstalled(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.check(os.Remove(f.root + hosttest.Program))
	f.check(os.Remove(f.root + hosttest.Library))
	f.writeFiles(f.root, "1.0.0")
	f.check(os.Chtimes(f.root+hosttest.Program, time.Time{}, time.Now().Add(-time.Hour)))
	hosttest.Must(f.adopt(f.build("1.0.0")))
	f.wantNoDrift()
}
