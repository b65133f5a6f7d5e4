package host_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/model"
)

func TestServices_NothingAdopted(t *testing.T) {
	t.Parallel()
	if all, err := rootcall.Open(host.Config{Root: t.TempDir() + "/none"}).Services(t.Context()); all != nil || err != nil {
		t.Errorf("%v, %v", all, err)
	}
}

func TestAdopt_FirstTreeCopiesInstalledFiles(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.check(os.Rename(f.root+hosttest.Program, f.root+hosttest.Program+"-real"))
	f.check(os.Symlink("app-real", f.root+hosttest.Program))
	f.check(os.Symlink("../../../running", f.root+hosttest.Library+"/outward"))
	pkg := f.build("1.1.0")
	done := hosttest.Must(f.adopt(pkg))

	f.wantRunning("1.0.0")
	f.wantLog("")
	if s := f.app(); s.Version != "1.0.0" || s.Image != done.Image || s.Image == f.imageOf(pkg) || len(s.Issues) > 0 || !slices.Contains(s.Commands, "healthy") {
		t.Errorf("%+v", s)
	}
	if got := hosttest.Must(os.Readlink(f.root + hosttest.Program)); got != f.root+"/usr/lib/theseus-services/app/current"+hosttest.Program {
		t.Errorf("link to %s", got)
	}
	if !disk.Exists(f.root+hosttest.Program+"-real") || f.read(hosttest.Library+"/outward") != "1.0.0" {
		t.Error("a link's target is lost")
	}
	before := f.files()
	if again := hosttest.Must(f.adopt(pkg)); again.Image != done.Image || !slices.Equal(before, f.files()) {
		t.Errorf("a repeated adoption changed something: %+v", again)
	}
}

func TestAdopt_Refusals(t *testing.T) {
	t.Parallel()
	for want, prepare := range map[string]func(f fixture) (fields []string){
		"running-version failed": func(f fixture) []string { f.check(os.Remove(f.root + "/running")); return nil },
		`printed "soon"`:         func(f fixture) []string { f.write(f.root+"/running", "soon"); return nil },
		"is not installed":       func(f fixture) []string { f.check(os.Rename(f.root+"/usr", f.root+"/old")); return nil },
		"setuid":                 func(f fixture) []string { f.check(syscall.Chmod(f.root+hosttest.Program, 0o4755)); return nil },
		"a pipe":                 func(f fixture) []string { f.check(syscall.Mkfifo(f.root+hosttest.Library+"/pipe", 0o600)); return nil },
		"not in /etc/passwd":     func(fixture) []string { return []string{"user", "no-such-user"} },
		"add --trusted-key":      func(fixture) []string { return []string{"start", "", "stop", "", "unit", "app.service"} },
		"belongs to the service app": func(f fixture) []string {
			hosttest.Must(f.adopt(f.build("1.0.0")))
			return []string{"name", "other"}
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := installed(t)
			f.check(os.MkdirAll(f.root+records.TreesDir, 0o755))
			pkg := f.build("1.0.0", prepare(f)...)
			before := f.files()
			_, err := f.adopt(pkg)
			f.wantProblem(err, model.Refused, want)
			if after := f.files(); !slices.Equal(before, after) {
				t.Errorf("files before: %v\nafter: %v", before, after)
			}
		})
	}
}

func TestAdopt_RefusesUntrustedSigner(t *testing.T) {
	t.Parallel()
	f := installed(t)
	_, err := f.adopt(f.build("1.0.0"), hosttest.NewKey(t).Public())
	f.wantProblem(err, model.Refused, f.key.ID())
	f.wantText(err.Error(), "pin its public key with --trusted-key")
	f.wantPlain()
}

func (f fixture) withTool(dir string) []string {
	f.write(dir+hosttest.Tool, "new tool")
	return []string{hosttest.Tool}
}

func TestAdopt_AddsPath(t *testing.T) {
	t.Parallel()
	f, baseline := adopted(t)
	current := f.stage("1.1.0")
	f.switchTo(current)
	f.write(f.root+hosttest.Tool, "old tool")
	pkg := f.buildWith("1.2.0", f.withTool, "leader", "true")
	f.wantProblem(f.install(pkg), model.Refused, "/usr/bin/tool, which was not adopted")

	if done := hosttest.Must(f.adopt(pkg)); done.Image != current || done.Version != "1.1.0" {
		t.Errorf("%+v", done)
	}
	if drift := hosttest.Must(f.Drift(t.Context(), "app")); len(drift) > 0 || !hosttest.Must(f.Probe(t.Context(), "app")).Leader {
		t.Errorf("drift %v, or the old commands", drift)
	}
	f.switchTo(baseline)
	f.wantText(f.read(hosttest.Tool), "old tool")
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantText(f.read(hosttest.Tool), "new tool")
	_, err := f.adopt(f.build("1.2.0"))
	f.wantProblem(err, model.Refused, "lacks the adopted path /usr/bin/tool")
}

func TestAdopt_PathNotYetOnHost(t *testing.T) {
	t.Parallel()
	f := installed(t)
	pkg := f.buildWith("1.1.0", f.withTool)
	baseline := hosttest.Must(f.adopt(pkg)).Image
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantText(f.read(hosttest.Tool), "new tool")
	f.switchTo(baseline)
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	if disk.Exists(f.root + hosttest.Tool) {
		t.Error("a dangling link is left")
	}
}

func TestDrift_ReportsChangedFiles(t *testing.T) {
	t.Parallel()
	data := hosttest.Library + "/share/data"
	for want, change := range map[string]func(f fixture){
		"/usr/bin/app is no longer a link": func(f fixture) {
			f.check(os.Remove(f.root + hosttest.Program))
			f.write(f.root+hosttest.Program, "by hand")
		},
		data + " was changed": func(f fixture) { // keeping its size and modification time
			time := hosttest.Must(os.Stat(f.root + data)).ModTime()
			f.write(f.root+data, "1.0.1")
			f.check(os.Chtimes(f.root+data, time, time))
		},
		data + " was deleted":               func(f fixture) { f.check(os.Remove(f.root + data)) },
		data + " has the mode":              func(f fixture) { f.check(os.Chmod(f.root+data, 0o777)) },
		hosttest.Library + "/new was added": func(f fixture) { f.write(f.root+hosttest.Library+"/new", "#!/bin/sh") },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f, _ := adopted(t)
			f.check(os.Chmod(f.root+hosttest.Program, 0o755)) // changes only the file's ctime
			if drift := hosttest.Must(f.Drift(t.Context(), "app")); len(drift) > 0 {
				t.Fatal(drift)
			}
			change(f)
			f.wantText(strings.Join(hosttest.Must(f.Drift(t.Context(), "app")), "\n"), want, "theseus service adopt")
			before := f.read(hosttest.Program) + f.read(data)
			hosttest.Must(f.adopt(f.build("1.0.0")))
			if drift := hosttest.Must(f.Drift(t.Context(), "app")); len(drift) > 0 || f.read(hosttest.Program)+f.read(data) != before {
				t.Errorf("after the remedy: %v", drift)
			}
		})
	}
}

func TestRelease(t *testing.T) {
	t.Parallel()
	f, _ := adopted(t)
	f.switchTo(f.stage("1.1.0"))
	f.wantLog("stop 1.1.0, start 1.1.0")
	hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
	f.check(os.RemoveAll(f.root + records.TreesDir))
	f.wantPlain()
	f.wantFiles("1.1.0")
	f.wantLog("")
	for _, name := range []string{"app", "..", ""} {
		_, err := adopt.Release(t.Context(), f.root, name)
		f.wantProblem(err, model.NotFound, "no service")
	}
}

// withDpkg creates a dpkg database under the root, in which the operator has put app-data on hold.
func (f fixture) withDpkg() (held func() string) {
	if _, err := exec.LookPath("dpkg-query"); err != nil {
		f.Skip("needs dpkg")
	}
	f.write(f.root+hosttest.Library+"/extension.so", "")
	status, admin := "", f.root+"/var/lib/dpkg"
	for _, p := range [][3]string{{"app", "install", hosttest.Program}, {"app-data", "hold", hosttest.Library + "/share/data"}, {"app-extension", "install", hosttest.Library + "/extension.so"}, {"other", "install", "/usr/bin/other"}} {
		status += "Package: " + p[0] + "\nStatus: " + p[1] + " ok installed\nArchitecture: all\nVersion: 5:1.0.0-2+deb12u1\nMaintainer: m\nDescription: d\n\n"
		f.write(admin+"/info/"+p[0]+".list", "/usr\n"+hosttest.Library+"\n"+p[2]+"\n")
	}
	f.write(admin+"/status", status)
	f.check(os.Mkdir(admin+"/updates", 0o755))
	return func() (names string) {
		for line := range strings.Lines(string(hosttest.Must(exec.Command("dpkg", "--admindir="+admin, "--get-selections").Output()))) {
			if words := strings.Fields(line); words[1] == "hold" {
				names += words[0] + " "
			}
		}
		return strings.TrimSpace(names)
	}
}

func TestAdopt_HoldsDebianPackages(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]string{"1.0.0": "app-data", "1.1.0": "app app-data app-extension"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			f := installed(t)
			held := f.withDpkg()
			hosttest.Must(f.adopt(f.build("1.0.0")))
			hosttest.Must(f.adopt(f.build("1.0.0")))
			if got := held(); got != "app app-data app-extension" {
				t.Errorf("held after adoption: %s", got)
			}
			f.wantProblem(f.install(f.build(version)), model.Refused, "drops the files of the package app-extension")
			pkg := f.buildWith(version, func(dir string) []string { f.write(dir+hosttest.Library+"/extension.so", "new"); return nil })
			f.check(f.install(pkg))
			f.switchTo(f.imageOf(pkg))
			notes := hosttest.Must(adopt.Release(t.Context(), f.root, "app"))
			if got := held(); got != want || strings.Contains(strings.Join(notes, ""), "apt-mark unhold app") != (version == "1.1.0") {
				t.Errorf("held after release: %s; %v", got, notes)
			}
		})
	}
}
