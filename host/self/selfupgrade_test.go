package self

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

const (
	cli        = "/usr/local/bin/theseus"
	plainUnit  = unitDir + "theseus-service-helper.service"
	editedUnit = unitDir + "theseusd.service"
)

func unitsOf(version string) map[string]string {
	return map[string]string{plainUnit: "unit " + version, editedUnit: "unit " + version}
}

// TestMain plays the helper of a package if its script says so.
func TestMain(m *testing.M) {
	if version := os.Getenv("HELPER_VERSION"); version != "" {
		answer(must(net.FileListener(os.NewFile(3, "socket"))), version)
	}
	os.Exit(m.Run())
}

func answer(l net.Listener, version string) {
	for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
		json.NewDecoder(conn).Decode(new(rootcall.Request))
		json.NewEncoder(conn).Encode(rootcall.Response{Identity: rootcall.Identity{Version: version, Units: unitsOf(version)}})
		conn.Close()
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func put(path, text string) {
	check(tree.MakeDirs(filepath.Dir(path)))
	check(os.WriteFile(path, []byte(text), 0o755))
}

func script(program, version, body string) string {
	return "#!/bin/sh\n# " + release.StampText(program, version) + "\n" + body + "\n"
}

// fixture is a host with version 1.5.0 from `theseus setup`, and a package that a test may change.
type fixture struct {
	Helper
	t                        *testing.T
	key                      staging.Key
	version, daemon, program string // of the package; the last two are the bodies of scripts
	swapped                  string // if set, the member sends the package of this version after the proof
}

func newFixture(t *testing.T) *fixture {
	root := must(os.MkdirTemp("", "root")) // t.TempDir is too long for a socket
	t.Cleanup(func() { os.RemoveAll(root) })
	f := &fixture{Helper: Helper{Root: root, Units: unitsOf("1.5.0")}, t: t, key: newKey(t), version: "1.6.0",
		daemon: "HELPER_VERSION=1.6.0 exec " + must(os.Executable()), program: "echo theseus 1.6.0"}
	put(root+HelperLink, script("theseusd", "1.5.0", ""))
	put(root+cli, script("theseus", "1.5.0", ""))
	put(root+plainUnit, "unit 1.5.0")
	put(root+editedUnit, "edited")
	put(root+hostpatch.HostKeysFile, f.key.Public())
	check(tree.MakeDirs(root + filepath.Dir(WorkDir)))
	f.fake("systemctl", "")
	t.Setenv("PATH", root+"/fakes")
	return f
}

func newKey(t *testing.T) staging.Key {
	file := t.TempDir() + "/key"
	check(staging.Keygen(file, ""))
	return must(staging.LoadKey(file, ""))
}

func (f *fixture) fake(program, body string) { put(f.Root+"/fakes/"+program, "#!/bin/sh\n"+body) }

func (f *fixture) build(version string) (*staging.Package, staging.Proof) {
	bin := f.t.TempDir()
	put(bin+"/theseusd", script("theseusd", version, f.daemon))
	if f.program != "" {
		put(bin+"/theseus", script("theseus", version, f.program))
	}
	var zip bytes.Buffer
	check(staging.Build(&zip, staging.Recipe{Version: version, Bins: map[string]string{platform: bin}, Key: &f.key}))
	pkg, proof, err := deploy.OpenPackage(f.t.Context(), bytes.NewReader(zip.Bytes()), int64(zip.Len()))
	check(err)
	return pkg, proof
}

func (f *fixture) begin() error {
	pkg, proof := f.build(f.version)
	if f.swapped != "" {
		pkg, _ = f.build(f.swapped)
	}
	return f.Begin(f.t.Context(), deploy.Offer{Proof: proof, Open: func(string) (*staging.Package, error) { return pkg, nil }})
}

// finish plays the unit, while the host's socket leads to a helper of a version.
func (f *fixture) finish(running string) Plan {
	check(tree.MakeDirs(f.Root + "/run"))
	l := must(net.Listen("unix", f.Root+host.HelperSocket))
	defer l.Close()
	go answer(l, running)
	check(f.Finish(f.t.Context(), slog.New(slog.DiscardHandler)))
	return must(ReadPlan(f.Root))
}

func (f *fixture) files() map[string]string {
	all := map[string]string{}
	check(filepath.Walk(f.Root, func(path string, _ os.FileInfo, err error) error {
		all[path] = disk.ReadText(path)
		return err
	}))
	return all
}

// ignoreDpkgLock keeps the dpkg of this machine from delaying a test.
func ignoreDpkgLock(t *testing.T) {
	original := managers["dpkg"]
	t.Cleanup(func() { managers["dpkg"] = original })
	unlocked := original
	unlocked.checkLocks = func() error { return nil }
	managers["dpkg"] = unlocked
}

func TestBegin_Refusals(t *testing.T) {
	ignoreDpkgLock(t)
	for want, change := range map[string]func(*fixture){
		"root has pinned no key":       func(f *fixture) { check(os.Remove(f.Root + hostpatch.HostKeysFile)) },
		"is not trusted here":          func(f *fixture) { f.key = newKey(f.t) },
		"1.4.9, which is not later":    func(f *fixture) { f.version = "1.4.9" },
		"1.5.0, which is not later":    func(f *fixture) { f.version = "1.5.0" },
		"lacks theseusd or theseus":    func(f *fixture) { f.program = "" },
		"not the one whose signature":  func(f *fixture) { f.swapped = "1.4.9" },
		"does not start (no library)":  func(f *fixture) { f.daemon = "echo no library >&2; exit 1" },
		`helper says that it is "1.6`:  func(f *fixture) { f.version = "1.7.0" },
		"the new CLI does not start":   func(f *fixture) { f.program = "exit 1" },
		"other than root can change":   func(f *fixture) { check(os.Chmod(f.Root+filepath.Dir(WorkDir), 0o777)) },
		"installation of Theseus is":   func(f *fixture) { f.fake("systemctl", "echo ActiveState=inactive Job=7") },
		"it has no deb":                func(f *fixture) { f.fake("dpkg-query", "echo theseus: $2") },
		"another package than theseus": func(f *fixture) { f.fake("dpkg-query", "echo other: $2") },
		"find the package of":          func(f *fixture) { f.fake("rpm", "echo error: damaged >&2; exit 1") },
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t)
			change(f)
			before := f.files()
			err := f.begin()
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v", err)
			}
			if after := f.files(); !maps.Equal(after, before) {
				t.Errorf("the files have changed from %q to %q", before, after)
			}
		})
	}
}

func TestBegin_KeepsKeyLists(t *testing.T) {
	f := newFixture(t)
	text := must(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{{Name: "new", Key: newKey(t).Public()}},
		Revoked: []model.TrustedKey{{Name: "old", Key: f.key.Public()}}}.Text())
	revocation := model.KeyList{List: text, Signatures: string(f.key.SignDocument([]byte(text), ""))}
	_, proof := f.build(f.version)
	for _, lists := range [][]model.KeyList{{revocation}, nil} {
		if _, err := f.admit(t.Context(), deploy.Offer{Proof: proof, Lists: lists}); !strings.Contains(fmt.Sprint(err), "root accepts only") {
			t.Errorf("with %d list(s), the revoked key gives %v", len(lists), err)
		}
	}
}

func TestFinish_ReplacesUnpackagedFiles(t *testing.T) {
	f := newFixture(t)
	check(f.begin())
	if version := must(VersionOf(f.Root + HelperLink)); version != "1.5.0" || !disk.IsLink(f.Root+wantsDir+unitName) {
		t.Fatalf("after Begin the helper is %s, or the next boot would not start the unit", version)
	}
	put(f.Root+HelperLink, "") // as a crash of a package manager might leave it
	if plan := f.finish("1.6.0"); plan.Version != "" {
		t.Fatalf("the plan is left: %+v", plan)
	}
	for path, want := range map[string]string{HelperLink: "=1.6.0;", cli: "=1.6.0;", plainUnit: "1.6.0", editedUnit: "edited",
		editedUnit + NewSuffix: "1.6.0"} {
		if got := disk.ReadText(f.Root + path); !strings.Contains(got, want) {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
	for _, path := range []string{WorkDir, unitDir + unitName, wantsDir + unitName} {
		if disk.Exists(f.Root + path) {
			t.Errorf("%s is left", path)
		}
	}
}

func TestFinish_FailureAllowsSameVersion(t *testing.T) {
	f := newFixture(t)
	check(f.begin())
	if plan := f.finish("1.5.0"); !strings.Contains(plan.Failure, "still runs 1.5.0") {
		t.Fatalf("got %+v", plan)
	}
	check(f.begin())
	if plan := f.finish("1.6.0"); plan.Version != "" {
		t.Errorf("the second attempt has left %+v", plan)
	}
}

func TestFinish_LeavesAlone(t *testing.T) {
	for name, c := range map[string]struct {
		before, after func(*fixture)
		path, want    string
	}{
		"a later helper": {after: func(f *fixture) { put(f.Root+HelperLink, script("theseusd", "1.7.0", "")) },
			path: HelperLink, want: "1.7.0"},
		"a shared CLI": {before: func(f *fixture) { check(os.Chmod(f.Root+filepath.Dir(cli), 0o777)) }, path: cli, want: "1.5.0"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if c.before != nil {
				c.before(f)
			}
			check(f.begin())
			if c.after != nil {
				c.after(f)
			}
			f.finish("1.6.0")
			if got := must(VersionOf(f.Root + c.path)); got != c.want {
				t.Errorf("%s is %s, want %s", c.path, got, c.want)
			}
		})
	}
}

func TestInstall_PackageManagerOutlastsLimit(t *testing.T) {
	for manager := range managers {
		f := newFixture(t)
		f.fake(manager, "echo installed >"+f.Root+"/result")
		expired, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		err := f.install(expired, Plan{Version: "1.6.0", Manager: manager}, slog.New(slog.DiscardHandler))
		if !disk.Exists(f.Root + "/result") {
			t.Errorf("%s has not run to its end: %v", manager, err)
		}
	}
}

func TestCheck_PackedHelperIsTheTriedOne(t *testing.T) {
	f := newFixture(t)
	sum, _, err := disk.HashFile(f.Root + HelperLink)
	check(err)
	for listing, want := range map[string]string{
		fmt.Sprintf("theseus\n%s %x", packagedHelper, sum): "<nil>",
		fmt.Sprintf("other\n%s %x", packagedHelper, sum):   "not of theseus",
		"theseus\n" + packagedHelper + " 00":               "has another theseusd",
	} {
		f.fake("rpm", "echo '"+listing+"'")
		if err := managers["rpm"].check(t.Context(), "theseus.rpm", f.Root+HelperLink); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", listing, err, want)
		}
	}
}

func TestInspectDeb_Refusals(t *testing.T) {
	for want, fake := range map[string][2]string{
		"on hold":                          {"dpkg-query", "printf hold"},
		"needs another version of systemd": {"apt-get", "echo Inst theseus; echo Inst systemd"},
	} {
		f := newFixture(t)
		f.fake("dpkg-deb", "echo theseus")
		f.fake("dpkg-query", "printf install")
		f.fake(fake[0], fake[1])
		if _, err := inspectDeb(t.Context(), "theseus.deb"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
