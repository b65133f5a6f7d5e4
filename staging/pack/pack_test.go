package pack

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

const head = "name: app\nversion: 1.20\nunit: app\nrunning-version: v\nhealthy: h\nbackup: b\nfiles:\n"

// elf returns the header of a 64-bit little-endian ELF file for a machine.
func elf(machine byte) string {
	return "\x7fELF\x02\x01\x01" + strings.Repeat("\x00", 11) + string([]byte{machine, 0})
}

const amd64, arm64, bpf = 62, 183, 247

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// project is a directory with a manifest and its sources.
type project struct {
	t   testing.TB
	dir string
}

func newProject(t testing.TB, files ...string) project {
	p := project{t, t.TempDir()}
	p.write("app.yaml", head+"  "+strings.Join(files, "\n  ")+"\n", 0o644)
	return p
}

func (p project) path(name string) string { return filepath.Join(p.dir, name) }

func (p project) write(name, text string, mode fs.FileMode) {
	check(p.t, os.MkdirAll(filepath.Dir(p.path(name)), 0o755), os.WriteFile(p.path(name), []byte(text), 0o600), os.Chmod(p.path(name), mode))
}

func (p project) build(out string, o Options) error {
	return BuildFile(p.t.Context(), p.path(out), p.path("app.yaml"), o)
}

func (p project) read(name string) []byte {
	text, err := os.ReadFile(p.path(name))
	check(p.t, err)
	return text
}

func (p project) open(name string) *staging.Package {
	text := p.read(name)
	pkg, err := staging.Open(bytes.NewReader(text), int64(len(text)), archivefile.DefaultLimits())
	check(p.t, err)
	return pkg
}

func (p project) key() (*staging.Key, staging.Trust) {
	check(p.t, staging.Keygen(p.path("key"), ""))
	key, err := staging.LoadKey(p.path("key"), "")
	check(p.t, err)
	trust, err := staging.LoadTrust([]string{key.Public()}, false)
	check(p.t, err)
	return &key, trust
}

// wantTree builds the package and compares the entries of its tree, as "NAME MODE CONTENT-OR-TARGET".
func (p project) wantTree(want ...string) {
	p.t.Helper()
	check(p.t, p.build("app.zip", Options{}))
	r, _, err := p.open("app.zip").Tree("app")
	check(p.t, err)
	defer r.Close()
	var got []string
	for in := tar.NewReader(r); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		check(p.t, err)
		text, err := io.ReadAll(in)
		check(p.t, err)
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %o %s%s", h.Name, h.Mode, text, h.Linkname)))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		p.t.Error(diff)
	}
}

func (p project) wantRefusal(want string) {
	p.t.Helper()
	if err := p.build("app.zip", Options{}); model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), want) {
		p.t.Errorf("got %v, want %s", err, want)
	}
	if _, err := os.Stat(p.path("app.zip")); err == nil {
		p.t.Error("a package was written")
	}
}

func TestBuild_RecordsPackageMetadata(t *testing.T) {
	for _, out := range []string{"app.zip", "app.tar.gz"} {
		p := newProject(t, "/bin/app: app", "/lib/filter.o: filter")
		p.write("app", elf(arm64), 0o755)
		p.write("filter", elf(bpf), 0o644)
		key, trust := p.key()
		check(t, p.build(out, Options{Key: key, Notes: []byte("read me\n")}))

		pkg := p.open(out)
		proof, err := pkg.Proof()
		check(t, err)
		r, size, err := pkg.Tree("app")
		check(t, err)
		inner, err := io.ReadAll(r)
		check(t, err, r.Close())
		if size != int64(len(inner)) {
			t.Errorf("size %d, read %d", size, len(inner))
		}
		manifestSum, treeSum := sha256.Sum256(proof.Manifest), sha256.Sum256(inner)
		image := fmt.Sprintf("sha256:%x", sha256.Sum256(fmt.Appendf(nil, "%s%sapp", manifestSum[:], treeSum[:])))
		want := staging.Facts{Service: "app", Version: "1.20", Images: map[string]string{}, CLIs: map[string]string{},
			Services: []model.ServiceBuild{{Name: "app", Version: "1.20", Image: image, Platform: "linux/arm64", Timeout: 5 * time.Minute, Commands: []string{"backup"}}},
			Signer:   key.ID(), Trusted: true, Keys: []string{key.Public()}, Comment: "app 1.20"}
		fromProof, err := proof.Verify(trust)
		check(t, err)
		if diff := cmp.Diff(want, fromProof); diff != "" {
			t.Error(diff)
		}
		want.Notes = "read me\n"
		whole, err := pkg.Verify(t.Context(), trust)
		check(t, err)
		if diff := cmp.Diff(want, whole); diff != "" {
			t.Error(diff)
		}
	}
}

func TestBuild_Directory(t *testing.T) {
	p := newProject(t, "/opt/app: dist", "/bin/app: dist/link", "/bin/app.tgz: dist/data.tgz")
	p.write("dist/run", "program", 0o744)
	p.write("dist/data.tgz", "data", 0o666)
	check(t, os.Symlink("run", p.path("dist/link")), os.Symlink("/etc/app", p.path("dist/etc")),
		os.Link(p.path("dist/run"), p.path("dist/hard")), os.Mkdir(p.path("dist/empty"), 0o700))
	p.wantTree("bin/ 755", "bin/app 755 program", "bin/app.tgz 644 data", "opt/ 755", "opt/app/ 755", "opt/app/data.tgz 644 data",
		"opt/app/empty/ 755", "opt/app/etc 777 /etc/app", "opt/app/hard 755 program", "opt/app/link 777 run", "opt/app/run 755 program")
}

func TestBuild_Reproducible(t *testing.T) {
	one, other := newProject(t, "/a: a", "/b: b"), newProject(t, "/b: b", "# a comment", "/a: a")
	key, _ := one.key()
	for p, mode := range map[project]fs.FileMode{one: 0o600, other: 0o664} {
		p.write("a/"+strings.Repeat("ü", 120), "a", mode)
		p.write("b", "b", mode)
		check(t, os.Chtimes(p.path("b"), time.Time{}, time.Unix(int64(mode), 0)), p.build("app.zip", Options{Key: key}))
	}
	if !bytes.Equal(one.read("app.zip"), other.read("app.zip")) {
		t.Error("the packages differ")
	}
}

func TestBuild_Refusals(t *testing.T) {
	for want, prepare := range map[string]func(p project){
		`app.yaml: line 8, field "/opt/app": `:                                func(p project) { check(t, os.RemoveAll(p.path("dist"))) },
		`app.yaml: line 1, field "nam"`:                                       func(p project) { p.write("app.yaml", "nam: a", 0o644) },
		`line 1, field "drain": sh cannot parse it`:                           func(p project) { p.write("app.yaml", "drain: echo \"oops\n"+head+"  /opt/app: dist\n", 0o644) },
		"/opt/app/b would have the setuid":                                    func(p project) { p.write("dist/b", "", 0o755|fs.ModeSetuid) },
		"/opt/app/b would be a device, pipe":                                  func(p project) { check(t, syscall.Mkfifo(p.path("dist/b"), 0o644)) },
		"/opt/app/b is built for linux/arm64, but /opt/app/a for linux/amd64": func(p project) { p.write("dist/b", elf(arm64), 0o644) },
		"exceed the package size limit":                                       func(p project) { check(t, os.Truncate(p.path("dist/a"), 2<<30)) },
	} {
		p := newProject(t, "/opt/app: dist")
		p.write("dist/a", elf(amd64), 0o755)
		prepare(p)
		p.wantRefusal(want)
	}
}

func TestBuild_RefusesToOverwriteSourceFile(t *testing.T) {
	p := newProject(t, "/a: a", "/b: b.tar.gz")
	p.write("a", "a", 0o644)
	p.write("b.tar.gz", compress(t, ".gz", tarOf(t, "b=b")), 0o644)
	for _, out := range []string{"app.yaml", "a", "b.tar.gz"} {
		if err := p.build(out, Options{}); err == nil || !strings.Contains(err.Error(), "own sources") {
			t.Errorf("%s: got %v", out, err)
		}
	}
}

func TestBuild_HighlyCompressibleFile(t *testing.T) {
	for _, out := range []string{"app.zip", "app.tar.gz"} {
		p := newProject(t, "/zeros: zeros")
		p.write("zeros", strings.Repeat("\x00", 8<<20), 0o644)
		key, trust := p.key()
		check(t, p.build(out, Options{}), staging.SignFile(t.Context(), p.path(out), archivefile.DefaultLimits(), *key, false))
		facts, err := p.open(out).Verify(t.Context(), trust)
		check(t, err)
		if facts.Comment != "app 1.20" || facts.Services[0].Platform != "" {
			t.Errorf("%s: got %+v", out, facts)
		}
	}
}
