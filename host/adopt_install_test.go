package host_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// bare returns a host that has none of the service's files.
func bare(t *testing.T) fixture {
	f := installed(t)
	f.check(os.RemoveAll(f.root + "/usr"))
	f.check(os.Remove(f.root + "/running"))
	return f
}

func (f fixture) withInterpreter(dir string) []string {
	f.check(os.Symlink("/bin/sh", dir+hosttest.Library+"/python"))
	return nil
}

func TestAdopt_InstallsOnNewHost(t *testing.T) {
	t.Parallel()
	f := bare(t)
	f.check(os.MkdirAll(f.root+hosttest.Library, 0o755)) // as a playbook leaves it
	pkg := f.buildWith("1.1.0", f.withInterpreter)
	done := hosttest.Must(f.adopt(pkg))
	if done.Image != f.imageOf(pkg) || done.Version != "1.1.0" || f.read(hosttest.Library+"/share/data") != "1.1.0" {
		t.Errorf("the host does not have the package's tree: %+v", done)
	}
	f.wantLog("")
	if drift := hosttest.Must(f.Drift(t.Context(), "app")); len(drift) > 0 || disk.Exists(records.Spare(f.root+hosttest.Library)) {
		t.Errorf("drift: %q; files: %v", drift, f.files())
	}
	if again := hosttest.Must(f.adopt(pkg)); again.Image != done.Image {
		t.Errorf("a repeated adoption made %+v", again)
	}

	// The next package may have the same link, and the installed tree is the one to roll back to.
	next := f.buildWith("1.2.0", f.withInterpreter)
	f.check(f.install(next))
	for _, image := range []string{f.imageOf(next), done.Image} {
		if result := hosttest.Must(f.Switch(t.Context(), "app", image)); result.Failure != "" {
			t.Fatal(result.Failure)
		}
	}
	f.wantText(f.read("/running"), "1.1.0")
}

func TestAdopt_FinishesInstallation(t *testing.T) {
	t.Parallel()
	f := bare(t)
	pkg := f.build("1.1.0")
	done := hosttest.Must(f.adopt(pkg))
	// The first attempt was killed between its two links.
	file := records.Service{Root: f.root, Name: "app"}.File(records.AdoptionFile)
	f.write(file, strings.Replace(string(hosttest.Must(os.ReadFile(file))), "{", `{"unfinished": "adopt", "installs": true,`, 1))
	f.check(os.Remove(f.root + hosttest.Library))

	if again := hosttest.Must(f.adopt(pkg)); again.Image != done.Image || f.read(hosttest.Library+"/share/data") != "1.1.0" {
		t.Errorf("the second attempt made %+v", again)
	}
	f.check(os.Remove(f.root + hosttest.Library))
	f.check(os.Remove(f.root + hosttest.Program))
	_, err := f.adopt(pkg)
	f.wantProblem(err, model.Refused, "theseus service release app")
}

func TestAdopt_FailedInstallationIsUndone(t *testing.T) {
	t.Parallel()
	f := bare(t)
	for _, dir := range []string{records.TreesDir, "/usr/bin", hosttest.Library} {
		f.check(os.MkdirAll(f.root+dir, 0o755))
	}
	// The second path is taken after the plan, when the first is a link already.
	file := hosttest.Must(os.Open(f.build("1.1.0")))
	defer file.Close()
	pkg := &watchedFile{File: file, onRead: func() {}}
	plans, _, err := adopt.PlanAdoption(f.Context(), pkg, hosttest.Must(file.Stat()).Size(), adopt.Options{Root: f.root})
	f.check(err)
	pkg.onRead = func() { f.check(os.WriteFile(f.root+hosttest.Library+"/late", []byte("data"), 0o644)) } // while it is unpacked
	_, err = plans[0].Adopt(f.Context())
	f.wantProblem(err, model.Refused, "has appeared")
	if disk.Exists(f.root+hosttest.Program) || disk.Exists(f.root+records.TreesDir+"/app") || f.read(hosttest.Library+"/late") == "" {
		t.Errorf("the host has %v", f.files())
	}
}

func TestAdopt_InstallsMissingPath(t *testing.T) {
	t.Parallel()
	for version, installs := range map[string]bool{"1.0.0": true, "1.1.0": false} {
		f := installed(t)
		done := hosttest.Must(f.adopt(f.buildWith(version, f.withTool)))
		_, err := os.Stat(f.root + hosttest.Tool)
		told := slices.ContainsFunc(done.Notes, func(note string) bool { return strings.Contains(note, hosttest.Tool) })
		if (err == nil) != installs || !told || done.Version != "1.0.0" {
			t.Errorf("with the package of %s: %v, %+v", version, err, done)
		}
		f.wantLog("")
	}
}

func TestAdopt_InstallsForUnit(t *testing.T) {
	type testCase struct {
		props fakehost.Props
		err   string
	}
	fakehost.Each(t, map[string]testCase{
		"stopped":            {props: fakehost.Props{"WorkingDirectory": hosttest.Library}},
		"runs other files":   {props: fakehost.Props{"ActiveState": "active"}, err: "is not installed at these paths"},
		"no unit":            {props: fakehost.Props{"LoadState": "not-found"}, err: "app.service is not-found"},
		"writes in the path": {props: fakehost.Props{"ReadWritePaths": []string{hosttest.Library}}, err: "ReadWritePaths="},
	}, func(h *fakehost.Host, c testCase) {
		f, pkg := unitPackage(h)
		h.Check(os.Remove(hosttest.Program))
		h.Check(os.RemoveAll(hosttest.Library))
		h.Unit(hosttest.AppUnit, fakehost.Inactive, c.props)
		h.Files("/healthy=false")
		_, err := f.adopt(pkg, f.key.Public())
		h.Fails(err, c.err)
		fakehost.Equal(h, disk.Exists(hosttest.Library+"/share/data"), c.err == "")
		if calls := h.Calls(); strings.Contains(calls, hosttest.AppUnit) {
			h.Errorf("the adoption has asked systemd for %s", calls)
		}
	})
}

// watchedFile calls onRead before each read.
type watchedFile struct {
	*os.File
	onRead func()
}

func (w *watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	w.onRead()
	return w.File.ReadAt(p, offset)
}
