package host_test

import (
	"crypto/md5"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/pack"
)

const extension = hosttest.Library + "/extension.so"

// debian is a host on which dpkg has app 1.0.0-9+deb12u10, its extension 3.1-1 and lib 2.0-1.
type debian struct {
	fixture
	held func() string
}

func onDebian(t *testing.T) debian {
	t.Parallel()
	d := debian{fixture: installed(t)}
	d.held = d.withDpkg()
	d.setInstalled("lib", "install ok installed", "2.0-1")
	for name, paths := range map[string][]string{"app": {hosttest.Program, hosttest.Library + "/share/data"}, "app-extension": {extension}} {
		sums := ""
		for _, path := range paths {
			sums += fmt.Sprintf("%x  %s\n", md5.Sum(hosttest.Must(os.ReadFile(d.root+path))), path[1:])
		}
		d.write(d.root+"/var/lib/dpkg/info/"+name+".md5sums", sums)
		d.write(d.root+"/var/lib/dpkg/info/"+name+".list", strings.Join(paths, "\n")+"\n")
	}
	d.setInstalled("app-data", "", "")
	d.setInstalled("app", "install ok installed", "1.0.0-9+deb12u10")
	d.setInstalled("app-extension", "install ok installed", "3.1-1")
	return d
}

// setInstalled replaces a package in dpkg's database, or with the status "" removes it.
func (d debian) setInstalled(name, status, version string) {
	text := ""
	for paragraph := range strings.SplitSeq(d.read("/var/lib/dpkg/status"), "\n\n") {
		if !strings.HasPrefix(paragraph, "Package: "+name+"\n") {
			text += paragraph + "\n\n"
		}
	}
	if status != "" {
		text += fmt.Sprintf("Package: %s\nStatus: %s\nArchitecture: all\nVersion: %s\nMaintainer: m\nDescription: d\n\n", name, status, version)
	}
	d.write(d.root+"/var/lib/dpkg/status", text)
}

// fromDebs builds a package of app from the debs of these versions. fields go into app's control file.
func (d debian) fromDebs(app, ext string, fields ...string) string {
	dir := d.TempDir()
	version, _, _ := strings.Cut(app, "-")
	d.writeFiles(dir+"/app", version)
	d.write(dir+"/app-extension"+extension, "")
	for name, control := range map[string]string{"app": strings.Join(append([]string{app}, fields...), "\n"), "app-extension": ext} {
		d.write(dir+"/"+name+"/DEBIAN/control", "Package: "+name+"\nArchitecture: all\nMaintainer: m\nDescription: d\nVersion: "+control+"\n")
		if out, err := exec.Command("dpkg-deb", "-Znone", "--nocheck", "--build", dir+"/"+name).CombinedOutput(); err != nil {
			d.Fatalf("%v: %s", err, out)
		}
	}
	text := fmt.Sprintf("version: %s\nfiles:\n  %s: app.deb\n  %s: [app.deb, app-extension.deb]\n", version, hosttest.Program, hosttest.Library)
	for name, value := range defaultFields {
		text += fmt.Sprintf("%s: %q\n", name, value)
	}
	d.write(dir+"/app.yaml", text)
	d.check(pack.BuildFile(d.Context(), dir+"/app.zip", dir+"/app.yaml", pack.Options{Key: &d.key}))
	return dir + "/app.zip"
}

// fromFiles builds a package without debs, as commit c29b97f2 always did.
func (d debian) fromFiles(version, extensionText string) string {
	return d.buildWith(version, func(dir string) []string { d.write(dir+extension, extensionText); return nil })
}

func (d debian) upgrade(pkg string) {
	d.Helper()
	d.check(d.install(pkg))
	d.switchTo(d.imageOf(pkg))
}

// asReleased rewrites the current tree's record in the format of commit c29b97f2: it has no debs field, and
// has the running-version command from the package's manifest.
func (d debian) asReleased() {
	s := records.Service{Root: d.root, Name: "app"}
	t := hosttest.Must(s.ReadCurrent())
	t.Manifest.Debs = t.Debs
	for line := range strings.Lines(string(manifest.Manifest{Services: []manifest.Service{t.Manifest}}.Format())) {
		var command string
		if _, err := fmt.Sscanf(line, " running-version: %q", &command); err == nil {
			t.Manifest.Commands[manifest.RunningVersion] = command
		}
	}
	t.Debs = manifest.Debs{}
	d.check(s.WriteTree(t))
}

func TestDebs_RefusesLowerRevision(t *testing.T) {
	d := onDebian(t)
	u9, u11, u12 := d.fromDebs("1.0.0-9+deb12u9", "3.1-1"), d.fromDebs("1.0.0-9+deb12u11", "3.1-1"), d.fromDebs("1.0.0-9+deb12u12", "3.1-1")
	hosttest.Must(d.adopt(u12))
	if got := d.app().DebVersion; got != "1.0.0-9+deb12u10" {
		t.Errorf("adopted %q", got)
	}
	d.wantProblem(d.install(u9), model.Refused, "app 1.0.0-9+deb12u9 is lower than 1.0.0-9+deb12u10")
	d.asReleased()
	d.wantProblem(d.install(u9), model.Refused, "is lower than 1.0.0-9+deb12u10")
	d.wantProblem(d.install(d.fromDebs("1.1.0-1", "3.1~rc1-1")), model.Refused, "app-extension 3.1~rc1-1 is lower than 3.1-1")

	d.upgrade(u11)
	d.upgrade(u12)
	d.asReleased()
	hosttest.Must(d.adopt(u11)) // gives the tree that package's manifest
	if got := d.app().DebVersion; got != "1.0.0-9+deb12u12" {
		t.Errorf("runs %q", got)
	}
	d.wantProblem(d.install(u11), model.Refused, "is lower than 1.0.0-9+deb12u12")
	hosttest.Must(d.Host.Run(t.Context(), "app", d.imageOf(u11), manifest.Check)) // before a return
	d.switchTo(d.imageOf(u11))                                                    // a rollback
}

func TestDebs_UnmetDependencyRefused(t *testing.T) {
	d := onDebian(t)
	pkg := d.fromDebs("1.1.0-1", "3.2-1", "Depends: lib (>= 2.1), app-extension (>= 3.2)")
	hosttest.Must(d.adopt(pkg))
	d.wantProblem(d.install(pkg), model.Refused, "app 1.1.0-1 depends on lib (>= 2.1), and the host has lib 2.0-1")
	d.setInstalled("lib", "hold ok installed", "2.1-1")
	d.check(d.install(pkg))
	for _, status := range []string{"deinstall ok config-files", "install ok unpacked"} {
		d.setInstalled("lib", status, "2.1-1")
		_, err := d.Host.Run(t.Context(), "app", d.imageOf(pkg), manifest.Check)
		d.wantProblem(err, model.Refused, "the host lacks it")
	}
	d.wantLog("")
}

func TestRelease_DpkgHolds(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(debian)
		held, note string
	}{
		"as adopted":             {func(debian) {}, "", "apt upgrades app, app-extension again"},
		"as adopted by c29b97f2": {debian.asReleased, "", "apt upgrades app, app-extension again"},
		"the same revision":      {func(d debian) { d.upgrade(d.fromDebs("1.0.0-9+deb12u10", "3.1-1")) }, "", "apt upgrades app, app-extension again"},
		"another revision": {func(d debian) { d.upgrade(d.fromDebs("1.0.0-9+deb12u12", "3.1-1")) },
			"app", "dpkg has version 1.0.0-9+deb12u10, but the installed files are version 1.0.0-9+deb12u12"},
		"another extension":    {func(d debian) { d.upgrade(d.fromDebs("1.0.0-9+deb12u10", "3.2-1")) }, "app-extension", "the installed files are version 3.2-1"},
		"no debs, same files":  {func(d debian) { d.upgrade(d.fromFiles("1.0.0", "")) }, "", "apt upgrades app, app-extension again"},
		"no debs, other files": {func(d debian) { d.upgrade(d.fromFiles("1.0.0", "patched")) }, "app-extension", "the installed files come from"},
		"adopted again after drift": {func(d debian) {
			pkg := d.fromDebs("1.1.0-1", "3.1-1")
			d.upgrade(pkg)
			d.write(d.root+hosttest.Library+"/added.so", "")
			hosttest.Must(d.adopt(pkg))
		}, "app", "the installed files are version 1.1.0-1"},
	} {
		t.Run(name, func(t *testing.T) {
			d := onDebian(t)
			hosttest.Must(d.adopt(d.build("1.0.0")))
			c.change(d)
			d.wantText(strings.Join(hosttest.Must(adopt.Release(t.Context(), d.root, "app")), "\n"), c.note)
			if got := d.held(); got != c.held {
				t.Errorf("held: %q, want %q", got, c.held)
			}
		})
	}
}

func TestAdopt_KeepsDebianRevisionAfterRelease(t *testing.T) {
	d := onDebian(t)
	pkg := d.fromDebs("1.0.1-2", "3.1-1")
	hosttest.Must(d.adopt(pkg))
	d.check(d.install(pkg))
	d.switchTo(d.imageOf(pkg))
	hosttest.Must(adopt.Release(t.Context(), d.root, "app"))
	hosttest.Must(d.adopt(pkg))
	if got := d.app().DebVersion; got != "1.0.1-2" {
		t.Errorf("the adopted files are said to be %s", got)
	}
	d.wantProblem(d.install(d.fromDebs("1.0.1-1", "3.1-1")), model.Refused, "lower than 1.0.1-2")
}
