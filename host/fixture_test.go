package host_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/staging/pack"
)

var defaultFields = map[string]string{
	"name":            "app",
	"from":            ">= 1.0",
	"start":           `echo start $THESEUS_VERSION >> "$THESEUS_ROOT/log"; "$THESEUS_ROOT/usr/bin/app" > "$THESEUS_ROOT/running"`,
	"stop":            `echo stop $THESEUS_VERSION >> "$THESEUS_ROOT/log"; rm -f "$THESEUS_ROOT/running"`,
	"before-rollback": `echo before-rollback $THESEUS_VERSION >> "$THESEUS_ROOT/log"`,
	"running-version": `cat "$THESEUS_ROOT/running"`,
	"healthy":         `test -s "$THESEUS_ROOT/running"`,
}

type fixture struct {
	*testing.T
	host.Host
	root string
	key  staging.Key
}

func (f fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// inMemory is like t.TempDir, but in /dev/shm. The directory's parent belongs to the test too.
func inMemory(t *testing.T) string {
	parent := hosttest.Must(os.MkdirTemp("/dev/shm", "theseus-test-"))
	t.Cleanup(func() { os.RemoveAll(parent) })
	dir := filepath.Join(parent, "001")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// newRoot returns a host's root directory. Each installation syncs that whole file system, which on a disk waits
// for the compiler's writes. So it is in memory, unless programs cannot run there.
func newRoot(t *testing.T) string {
	var shm unix.Statfs_t
	if err := unix.Statfs("/dev/shm", &shm); err != nil || shm.Flags&unix.ST_NOEXEC != 0 {
		return t.TempDir()
	}
	return inMemory(t)
}

// installed returns a host on which version 1.0.0 runs, not adopted.
func installed(t *testing.T) fixture { return installedIn(t, newRoot(t)) }

func installedIn(t *testing.T, root string) fixture {
	f := fixture{T: t, root: root, key: hosttest.NewKey(t)}
	f.Host = rootcall.Open(host.Config{Root: f.root, Member: "n1", Trust: func() (staging.Trust, error) { return staging.TrustIn(0, []string{f.key.Public()}, 1) }})
	f.writeFiles(f.root, "1.0.0")
	f.write(f.root+"/running", "1.0.0\n")
	return f
}

// adopted returns a host that has adopted version 1.0.0, and its baseline's image.
func adopted(t *testing.T, fields ...string) (fixture, string) {
	f := installed(t)
	return f, hosttest.Must(f.adopt(f.build("1.0.0", fields...))).Image
}

func (f fixture) write(file, text string) {
	f.Helper()
	f.check(os.MkdirAll(filepath.Dir(file), 0o755))
	f.check(os.WriteFile(file, []byte(text), 0o755))
}

func (f fixture) writeFiles(dir, version string) {
	f.write(dir+hosttest.Program, "#!/bin/sh\necho "+version+"\n")
	f.write(dir+hosttest.Library+"/share/data", version)
	f.check(os.Symlink("share/data", dir+hosttest.Library+"/link"))
}

// build returns the file of a package. fields are pairs of a manifest field and its value; ""
// removes the field.
func (f fixture) build(version string, fields ...string) string {
	return f.buildWith(version, nil, fields...)
}

// buildWith is like build, but calls edit, which may change the package's files and return additional host
// paths.
func (f fixture) buildWith(version string, edit func(dir string) []string, fields ...string) string {
	f.Helper()
	dir := f.TempDir()
	f.writeFiles(dir, version)
	paths := []string{hosttest.Program, hosttest.Library}
	if edit != nil {
		paths = append(paths, edit(dir)...)
	}
	all := map[string]string{"version": version}
	for name, value := range defaultFields {
		all[name] = value
	}
	for pair := range slices.Chunk(fields, 2) {
		all[pair[0]] = pair[1]
	}
	text := "files:\n"
	for _, path := range paths {
		if disk.Exists(dir + path) {
			text += fmt.Sprintf("  %s: %s\n", path, path[1:])
		}
	}
	for name, value := range all {
		if value != "" {
			text += fmt.Sprintf("%s: %q\n", name, value)
		}
	}
	f.write(dir+"/app.yaml", text)
	f.check(pack.BuildFile(f.Context(), dir+"/app.zip", dir+"/app.yaml", pack.Options{Key: &f.key}))
	return dir + "/app.zip"
}

func (f fixture) adopt(pkg string, keys ...string) (adopt.Adopted, error) {
	file := hosttest.Must(os.Open(pkg))
	defer file.Close()
	plans, _, err := adopt.PlanAdoption(f.Context(), file, hosttest.Must(file.Stat()).Size(), adopt.Options{Root: f.root, Keys: keys})
	if err != nil {
		return adopt.Adopted{}, err
	}
	return plans[0].Adopt(f.Context())
}

func (f fixture) install(pkg string, lists ...model.KeyList) error {
	file := hosttest.Must(os.Open(pkg))
	defer file.Close()
	return f.Install(f.Context(), file, hosttest.Must(file.Stat()).Size(), lists)
}

func (f fixture) imageOf(pkg string) string {
	return hosttest.Must(staging.VerifyFile(f.Context(), pkg, archivefile.DefaultLimits(), staging.Trust{AllowUnsigned: true})).Services[0].Image
}

// stage builds and installs a version, and returns its image.
func (f fixture) stage(version string, fields ...string) string {
	f.Helper()
	pkg := f.build(version, fields...)
	f.check(f.install(pkg))
	return f.imageOf(pkg)
}

func (f fixture) switchTo(image string) {
	f.Helper()
	if result, err := f.Switch(f.Context(), "app", image); err != nil || result.Failure != "" {
		f.Fatalf("switch: %+v, %v", result, err)
	}
}

func (f fixture) app() host.Service {
	f.Helper()
	all := hosttest.Must(f.Services(f.Context()))
	if len(all) != 1 {
		f.Fatalf("services: %+v", all)
	}
	return all[0]
}

func (f fixture) read(path string) string {
	raw, _ := os.ReadFile(f.root + path)
	return strings.TrimSpace(string(raw))
}

// wantFiles checks that every host path resolves to complete files of one version.
func (f fixture) wantFiles(version string) {
	f.Helper()
	if !strings.HasSuffix(f.read(hosttest.Program), "echo "+version) || f.read(hosttest.Library+"/link") != version {
		f.Fatalf("want the files of %s, got %q and %q", version, f.read(hosttest.Program), f.read(hosttest.Library+"/link"))
	}
}

func (f fixture) wantRunning(version string) {
	f.Helper()
	f.wantFiles(version)
	if p := hosttest.Must(f.Probe(f.Context(), "app")); !p.Healthy || p.Version != version || p.Image != f.app().Image {
		f.Fatalf("want %s healthy, got %+v", version, p)
	}
}

// wantLog checks the commands that ran since the last call.
func (f fixture) wantLog(want string) {
	f.Helper()
	if got := strings.ReplaceAll(f.read("/log"), "\n", ", "); got != want {
		f.Errorf("commands: got %q, want %q", got, want)
	}
	os.Remove(f.root + "/log")
}

func (f fixture) wantProblem(err error, kind model.Kind, text string) {
	f.Helper()
	if model.KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		f.Errorf("got %v (%s), want %s with %q", err, model.KindOf(err), kind, text)
	}
}

func (f fixture) wantText(got string, parts ...string) {
	f.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			f.Errorf("%q lacks %q", got, part)
		}
	}
}

// wantPlain checks that no host path is a link, and that no extra files are left next to the paths.
func (f fixture) wantPlain() {
	f.Helper()
	for _, path := range []string{hosttest.Program, hosttest.Library} {
		if mode := hosttest.Must(os.Lstat(f.root + path)).Mode(); mode.Perm() != 0o755 || mode&fs.ModeSymlink != 0 || disk.Exists(records.Spare(f.root+path)) {
			f.Errorf("%s: mode %v, spare %v", path, mode, disk.Exists(records.Spare(f.root+path)))
		}
	}
	if all := hosttest.Must(f.Services(f.Context())); len(all) != 0 {
		f.Errorf("still listed: %+v", all)
	}
}

// files lists everything below the root, except locks.
func (f fixture) files() (all []string) {
	filepath.WalkDir(f.root, func(path string, _ fs.DirEntry, err error) error {
		if !strings.HasSuffix(path, ".lock") {
			all = append(all, path)
		}
		return err
	})
	return all
}

func (f fixture) await(what string, done func() bool) {
	f.Helper()
	for late := time.Now().Add(2 * time.Minute); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(late) {
			f.Fatalf("waited in vain for %s", what)
		}
	}
}
