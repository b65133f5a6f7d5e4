package staging

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging/archivefile"
)

// bins returns a directory with a theseusd for each platform. The first also has a theseus.
func bins(t testing.TB, platforms ...string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for i, platform := range platforms {
		all[platform] = t.TempDir()
		write(t, all[platform]+"/theseusd", daemonFor(platform))
		write(t, all[platform]+"/notes", "not to be packed")
		if i == 0 {
			write(t, all[platform]+"/theseus", cliFor(platform))
		}
	}
	return all
}

func write(t testing.TB, path, body string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(body), 0o755); err != nil {
		t.Fatal(err)
	}
}

func build(t testing.TB, r Recipe) []byte {
	t.Helper()
	var out bytes.Buffer
	if err := Build(&out, r); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestBuild_Verifies(t *testing.T) {
	key, trust := newKey(t)
	r := Recipe{Version: "v1.1.0", Bins: bins(t, "linux/amd64", "linux/arm64"), Key: &key, Notes: []byte("Renews all certificates.\n")}
	want := Facts{
		Version: "1.1.0",
		Images:  map[string]string{"linux/amd64": imageOf(daemonFor("linux/amd64")), "linux/arm64": imageOf(daemonFor("linux/arm64"))},
		CLIs:    map[string]string{"linux/amd64": imageOf(cliFor("linux/amd64"))},
		Signer:  key.ID(), Trusted: true, Keys: trust.Keys(), Comment: "theseus 1.1.0", Notes: "Renews all certificates.\n",
	}
	for _, r.Format = range formats {
		got, err := verify(t, build(t, r), archivefile.DefaultLimits(), trust)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", r.Format, err, diff)
		}
	}
	_, err := verify(t, build(t, Recipe{Version: "1.1.0", Bins: r.Bins}), archivefile.DefaultLimits(), trust)
	checkProblem(t, err, model.Refused, "not signed")
}

func TestBuild_Compress(t *testing.T) {
	key, trust := newKey(t)
	const platform = "linux/amd64"
	r := Recipe{Version: "1.1.0", Bins: bins(t, platform), Key: &key}
	daemon := daemonFor(platform) + strings.Repeat("code", 1<<16)
	write(t, r.Bins[platform]+"/theseusd", daemon)
	stored := build(t, r)
	r.Compress = true
	compressed := build(t, r)
	var signedAgain bytes.Buffer
	if err := Sign(t.Context(), &signedAgain, openBytes(t, compressed), key, false); err != nil {
		t.Fatal(err)
	}
	for name, archive := range map[string][]byte{"built": compressed, "signed again": signedAgain.Bytes()} {
		if len(archive) > len(stored)/2 {
			t.Errorf("%s: %d bytes, and %d without compression", name, len(archive), len(stored))
		}
		if proofOffset(t, archive) < 0 {
			t.Errorf("%s: a member cannot read the proof during the upload", name)
		}
		if _, err := verify(t, archive, archivefile.DefaultLimits(), trust); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		content, size, err := openBytes(t, archive).Binary(platform)
		checkBinary(t, name, imageOf(daemon), content, size, err)
	}
}

func TestBuild_Reproducible(t *testing.T) {
	key, _ := newKey(t)
	platforms := []string{"linux/amd64", "linux/arm64", "darwin/arm64", "freebsd/amd64"}
	for _, f := range formats {
		first := build(t, Recipe{Version: "1.1.0", Bins: bins(t, platforms...), Key: &key, Format: f})
		for range 5 {
			if !bytes.Equal(first, build(t, Recipe{Version: "1.1.0", Bins: bins(t, platforms...), Key: &key, Format: f})) {
				t.Fatalf("two builds of a %s differ", f)
			}
		}
	}
}

func TestBuild_Sha256sumCompatible(t *testing.T) {
	archive := build(t, Recipe{Version: "1.1.0", Bins: bins(t, "linux/amd64", "linux/arm64")})
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, z); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sha256sum", "--strict", "--check", archivefile.SumsName)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), ": OK\n") != len(z.File)-1 {
		t.Errorf("%v\n%s", err, out)
	}
	if info, err := os.Stat(dir + "/bin/linux/amd64/theseusd"); err != nil || info.Mode().Perm()&0o100 == 0 {
		t.Errorf("the daemon is not executable when unpacked: %v, %v", info.Mode(), err)
	}
}

func TestBuild_InvalidRecipe(t *testing.T) {
	two := bins(t, "linux/amd64", "linux/arm64")
	empty := bins(t, "linux/amd64")
	write(t, empty["linux/amd64"]+"/theseusd", "")
	rows := []struct {
		what   string
		recipe Recipe
		names  []string
	}{
		{"no version", Recipe{Bins: two}, []string{`"version"`, "missing"}},
		{"an invalid version", Recipe{Version: "1.1", Bins: two}, []string{`"version"`, `"1.1"`}},
		{"no platform", Recipe{Version: "1.1.0"}, []string{`"platforms"`}},
		{"a malformed platform", Recipe{Version: "1.1.0", Bins: map[string]string{"amd64": "x"}}, []string{`"platforms"`, `"amd64"`}},
		{"an empty daemon", Recipe{Version: "1.1.0", Bins: empty}, []string{"theseusd", "empty or not a regular file"}},
		{"another version in the extra manifest", Recipe{Version: "1.1.0", Bins: two, Extra: []byte("version: 1.2.0\n")}, []string{`"version"`, `"1.2.0"`, `"1.1.0"`}},
		{"other platforms in the extra manifest", Recipe{Version: "1.1.0", Bins: two, Extra: []byte("platforms: [linux/s390x]\n")}, []string{`"platforms"`, "linux/s390x"}},
		{"an unknown field", Recipe{Version: "1.1.0", Bins: two, Extra: []byte("needs: {}\n")}, []string{`"needs"`, "line 1"}},
		{"a rule that conflicts with the version", Recipe{Version: "1.1.0", Bins: two, Extra: []byte("reachable: {from: 1.1.0}\n")}, []string{`"reachable.from"`, "1.1.0"}},
	}
	for _, r := range rows {
		t.Run(r.what, func(t *testing.T) {
			checkProblem(t, Build(io.Discard, r.recipe), model.Refused, r.names...)
		})
	}
	missing := Recipe{Version: "1.1.0", Bins: map[string]string{"linux/amd64": t.TempDir()}}
	if err := Build(io.Discard, missing); !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "theseusd") {
		t.Errorf("a directory without a daemon: %v", err)
	}
}

func TestBuild_TakesRulesFromExtraManifest(t *testing.T) {
	extra := []byte("reachable: {from: 1.0.5, skips: [0.9]}\nrequires: {memory: 1GiB}\n")
	archive := build(t, Recipe{Version: "1.1.0", Bins: bins(t, "linux/amd64"), Extra: extra})
	want := &model.Rules{Lowest: "1.0.5", Skips: []string{"0.9"}, Memory: 1 << 30}
	facts, err := verify(t, archive, archivefile.DefaultLimits(), Trust{AllowUnsigned: true})
	if diff := cmp.Diff(want, facts.Rules); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestBuild_TakesVersionFromExtraManifest(t *testing.T) {
	extra := []byte("name: theseus\nversion: v2.0.0-rc.1+7\nplatforms: [linux/arm64, linux/amd64]\n")
	programs := bins(t, "linux/amd64", "linux/arm64")
	for _, dir := range programs {
		write(t, dir+"/theseusd", release.StampText("theseusd", "2.0.0-rc.1+7"))
		write(t, dir+"/theseus", release.StampText("theseus", "v2.0.0-rc.1+7"))
	}
	archive := build(t, Recipe{Bins: programs, Extra: extra})
	if f, err := verify(t, archive, archivefile.DefaultLimits(), Trust{AllowUnsigned: true}); err != nil || f.Version != "2.0.0-rc.1+7" {
		t.Errorf("%+v, %v", f, err)
	}
}

func TestBuildFile_Atomic(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "p.zip")
	write(t, path, "what was there")
	err := BuildFile(path, Recipe{Version: "1.1.0", Bins: map[string]string{"linux/amd64": t.TempDir()}})
	if err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v", err)
	}
	checkProblem(t, BuildFile(path, Recipe{}), model.Refused, "version")
	if body, _ := os.ReadFile(path); string(body) != "what was there" {
		t.Errorf("a build that failed left %q", body)
	}
	if err := BuildFile(path, Recipe{Version: "1.1.0", Bins: bins(t, "linux/amd64")}); err != nil {
		t.Fatal(err)
	}
	if _, err := VerifyFile(t.Context(), path, archivefile.DefaultLimits(), Trust{AllowUnsigned: true}); err != nil {
		t.Error(err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("left behind: %v", left)
	}
}

func TestSignFile_ReplacesSignature(t *testing.T) {
	first, trustFirst := newKey(t)
	second, trustSecond := newKey(t)
	path := filepath.Join(t.TempDir(), "p.zip")
	if err := os.WriteFile(path, good(nil).bytes(t), 0o644); err != nil {
		t.Fatal(err)
	}
	for i, by := range []struct {
		key   Key
		trust Trust
	}{{first, trustFirst}, {second, trustSecond}, {first, trustFirst}} {
		if err := SignFile(t.Context(), path, archivefile.DefaultLimits(), by.key, false); err != nil {
			t.Fatal(err)
		}
		f, err := VerifyFile(t.Context(), path, archivefile.DefaultLimits(), by.trust)
		if err != nil || f.Signer != by.key.ID() || f.Comment != "theseus 1.1.0" {
			t.Errorf("signing %d: %+v, %v", i, f, err)
		}
	}
	_, err := VerifyFile(t.Context(), path, archivefile.DefaultLimits(), trustSecond)
	checkProblem(t, err, model.Refused, "not trusted")
}

func TestSignFile_DamagedPackage(t *testing.T) {
	key, _ := newKey(t)
	d := good(nil)
	d.at("docs/CHANGES").body = "it is worse now\n"
	path := filepath.Join(t.TempDir(), "p.zip")
	archive := d.bytes(t)
	if err := os.WriteFile(path, archive, 0o644); err != nil {
		t.Fatal(err)
	}
	checkProblem(t, SignFile(t.Context(), path, archivefile.DefaultLimits(), key, false), model.Refused, "docs/CHANGES")
	if after, _ := os.ReadFile(path); !bytes.Equal(after, archive) {
		t.Error("the file was changed")
	}
}

// BenchmarkVerify measures a member's verification of one binary, the test's own, in each format.
func BenchmarkVerify(b *testing.B) {
	self, err := os.Executable()
	if err != nil {
		b.Fatal(err)
	}
	program, err := os.ReadFile(self)
	if err != nil {
		b.Fatal(err)
	}
	for _, how := range []struct {
		name   string
		format archivefile.Format
		method uint16
	}{{"zip-stored", archivefile.Zip, zip.Store}, {"zip-deflated", archivefile.Zip, zip.Deflate}, {"tar.gz", archivefile.TarGz, 0}} {
		d := good(nil)
		d.at("bin/linux/amd64/theseusd").method = how.method
		d.replace("bin/linux/amd64/theseusd", string(program)+release.StampText("theseusd", "1.1.0"))
		archive := d.in(b, how.format)
		b.Run(how.name, func(b *testing.B) {
			b.SetBytes(int64(len(program)))
			for b.Loop() {
				if _, err := verify(b, archive, archivefile.DefaultLimits(), Trust{AllowUnsigned: true}); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(len(archive)), "archive-bytes")
		})
	}
}

func TestNotes_InvalidText(t *testing.T) {
	key, trust := newKey(t)
	for _, notes := range []string{"", "\x1b[2J", "run \u202egnp.exe", "caf\xe9", strings.Repeat("x", archivefile.NotesLimit+1)} {
		err := Build(io.Discard, Recipe{Version: "1.1.0", Bins: bins(t, "linux/amd64"), Notes: []byte(notes)})
		checkProblem(t, err, model.Refused, "the notes for operators")
		d := good(&key)
		d.add(part{name: archivefile.NotesName, body: notes})
		for _, f := range formats {
			if _, err := verify(t, d.in(t, f), archivefile.DefaultLimits(), trust); err == nil || !strings.Contains(err.Error(), archivefile.NotesName) {
				t.Errorf("%s with the notes %.20q: %v", f, notes, err)
			}
		}
	}
}
