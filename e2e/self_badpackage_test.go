package e2e

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// unpackedPackage is an unpacked package that a test can corrupt and repack.
type unpackedPackage struct {
	entries []entry
	sealed  bool // keep sha256sums as it is
}

type entry struct {
	name    string
	mode    os.FileMode
	deflate bool
	data    []byte
}

func unpack(t *testing.T, file string) *unpackedPackage {
	t.Helper()
	r := must[*zip.ReadCloser](t)(zip.OpenReader(file))
	defer r.Close()
	b := &unpackedPackage{}
	for _, f := range r.File {
		in := must[io.ReadCloser](t)(f.Open())
		b.entries = append(b.entries, entry{name: f.Name, mode: f.Mode(), data: must[[]byte](t)(io.ReadAll(in))})
		in.Close()
	}
	return b
}

func (b *unpackedPackage) at(name string) *entry {
	i := slices.IndexFunc(b.entries, func(e entry) bool { return e.name == name })
	return &b.entries[i]
}

func (b *unpackedPackage) add(name, data string) {
	b.entries = append(b.entries, entry{name: name, mode: 0o644, data: []byte(data)})
}

func (b *unpackedPackage) remove(name string) {
	b.entries = slices.DeleteFunc(b.entries, func(e entry) bool { return e.name == name })
}

func (b *unpackedPackage) replace(name, old, with string) {
	e := b.at(name)
	e.data = bytes.ReplaceAll(e.data, []byte(old), []byte(with))
}

// pack writes the package to a file, with recomputed checksums unless it is sealed.
func (b *unpackedPackage) pack(t *testing.T) (file string) {
	t.Helper()
	if !b.sealed {
		b.at("sha256sums").data = b.sums()
	}
	f := must[*os.File](t)(os.Create(filepath.Join(t.TempDir(), "bad.zip")))
	w := zip.NewWriter(f)
	for _, e := range b.entries {
		h := &zip.FileHeader{Name: e.name, Method: zip.Store}
		if e.deflate {
			h.Method = zip.Deflate
		}
		h.SetMode(e.mode)
		out := must[io.Writer](t)(w.CreateHeader(h))
		must[int](t)(out.Write(e.data))
	}
	check(t, w.Close())
	check(t, f.Close())
	return f.Name()
}

func (b *unpackedPackage) sums() []byte {
	var lines bytes.Buffer
	for _, e := range b.entries {
		if !strings.HasPrefix(e.name, "sha256sums") {
			fmt.Fprintf(&lines, "%x  %s\n", sha256.Sum256(e.data), e.name)
		}
	}
	return lines.Bytes()
}

// corruptions lists corruptions of a good package that must be refused.
var corruptions = []struct {
	name   string
	spoil  func(b *unpackedPackage)
	status int
	words  []string
}{
	{"a wrong checksum of one entry", func(b *unpackedPackage) { b.sealed = true; b.at(theseusd).data[4096] ^= 1 },
		http.StatusUnprocessableEntity, []string{theseusd}},
	{"an entry that no checksum covers", func(b *unpackedPackage) { b.sealed = true; b.add("extra", "x") },
		http.StatusUnprocessableEntity, []string{"extra"}},
	{"an entry missing that has a checksum", func(b *unpackedPackage) { b.sealed = true; b.remove(theseusd) },
		http.StatusUnprocessableEntity, []string{theseusd}},
	{"no checksums", func(b *unpackedPackage) { b.sealed = true; b.remove("sha256sums") },
		http.StatusUnprocessableEntity, []string{"sha256sums"}},
	{"no manifest", func(b *unpackedPackage) { b.remove("manifest.yaml") },
		http.StatusUnprocessableEntity, []string{"manifest.yaml"}},
	{"a manifest with an unknown field", func(b *unpackedPackage) {
		b.at("manifest.yaml").data = append(b.at("manifest.yaml").data, "colour: red\n"...)
	},
		http.StatusUnprocessableEntity, []string{"colour"}},
	{"a manifest with a bad version", func(b *unpackedPackage) { b.replace("manifest.yaml", "1.1.0", "one") },
		http.StatusUnprocessableEntity, []string{"version"}},
	{"programs of a version that is not the manifest's", func(b *unpackedPackage) { b.replace("manifest.yaml", "1.1.0", "1.0.9") },
		http.StatusUnprocessableEntity, []string{theseusd, "1.1.0", "1.0.9"}},
	{"a program that does not state its version", func(b *unpackedPackage) {
		b.replace(theseusd, "theseus-version:theseusd=", "theseus-version:theseusd:")
	},
		http.StatusUnprocessableEntity, []string{theseusd, "does not state its version"}},
	{"no binary for the members' platform", func(b *unpackedPackage) { b.move("linux/amd64", "linux/riscv64") },
		http.StatusUnprocessableEntity, []string{"n1", "n2", "n3", "linux/amd64", "theseus-1.1.0.zip"}},
	{"a path that climbs out", func(b *unpackedPackage) { b.add("../escape", "x") },
		http.StatusUnprocessableEntity, []string{"../escape"}},
	{"an absolute path", func(b *unpackedPackage) { b.add("/etc/escape", "x") },
		http.StatusUnprocessableEntity, []string{"/etc/escape"}},
	{"a link", func(b *unpackedPackage) {
		b.entries = append(b.entries, entry{name: "bin/link", mode: os.ModeSymlink | 0o777, data: []byte("/etc/passwd")})
	}, http.StatusUnprocessableEntity, []string{"bin/link"}},
	{"a name that is there twice", func(b *unpackedPackage) { b.add("extra", "x"); b.add("extra", "x") },
		http.StatusUnprocessableEntity, []string{"extra"}},
	{"too many entries", func(b *unpackedPackage) {
		for i := range 10_001 {
			b.add(fmt.Sprintf("extra/%d", i), "")
		}
	}, http.StatusRequestEntityTooLarge, []string{"10000"}},
	{"too high a ratio", func(b *unpackedPackage) {
		b.entries = append(b.entries, entry{name: "zeros", mode: 0o644, deflate: true, data: make([]byte, 32<<20)})
	}, http.StatusRequestEntityTooLarge, []string{"zeros"}},
}

const theseusd = "bin/linux/amd64/theseusd"

// move changes an amd64 package to riscv64, including the machine field (the 19th byte) of its ELF files.
func (b *unpackedPackage) move(from, to string) {
	for i, e := range b.entries {
		if strings.HasPrefix(e.name, "bin/") {
			e.data[18] = byte(elf.EM_RISCV)
		}
		b.entries[i].name = strings.ReplaceAll(e.name, from, to)
	}
	b.replace("manifest.yaml", from, to)
}

// call relabels a 1.1.0 package and its daemon with another version.
func (b *unpackedPackage) call(version string) {
	b.replace("manifest.yaml", "1.1.0", version)
	b.replace(theseusd, "theseus-version:theseusd=1.1.0;", "theseus-version:theseusd="+version+";")
}

func TestStage_BadPackage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey = "" })
	good := unsigned(t, v110)
	before := clusterState(t, c)
	for _, row := range corruptions {
		t.Run(row.name, func(t *testing.T) {
			b := unpack(t, good)
			row.spoil(b)
			a := must[lab.Answer](t)(c.Stage(testContext(t), c.Members[1], b.pack(t)))
			refused(t, a, row.status, row.words...)
			unchanged(t, c, before)
		})
	}
	for _, row := range append(unreadable(t, good), badTars(t)...) {
		t.Run(row.name, func(t *testing.T) {
			a := must[lab.Answer](t)(c.Do(testContext(t), c.Members[1], lab.Request{Method: "POST", Path: lab.StagePath, Body: row.body, Size: row.size}))
			refused(t, a, row.status)
			unchanged(t, c, before)
		})
	}
	for _, row := range badVersions {
		t.Run("version "+row.version, func(t *testing.T) {
			b := unpack(t, good)
			b.call(row.version)
			a := must[lab.Answer](t)(c.Stage(testContext(t), c.Members[1], b.pack(t)))
			refused(t, a, http.StatusUnprocessableEntity, row.words...)
			unchanged(t, c, before)
		})
	}
	t.Run("announced as too large", func(t *testing.T) {
		s := must[*lab.Sending](t)(c.BeginUpload(testContext(t), c.Members[1], strings.Repeat("ab", 32), 0, tooLarge))
		refused(t, must[lab.Answer](t)(s.Answer()), http.StatusRequestEntityTooLarge)
		check(t, s.Cut())
		unchanged(t, c, before)
	})
	a := must[lab.Answer](t)(c.Stage(testContext(t), c.Members[1], unsigned(t, v100)))
	refused(t, a, http.StatusUnprocessableEntity, "already")
	unchanged(t, c, before)
}

// tooLarge is one byte more than a package may have.
const tooLarge = 2<<30 + 1

type upload struct {
	name   string
	body   io.Reader
	size   int64
	status int
}

// unreadable returns uploads that are not valid archives.
func unreadable(t *testing.T, good string) []upload {
	t.Helper()
	whole := must[[]byte](t)(os.ReadFile(good))
	return []upload{
		{"empty", bytes.NewReader(nil), 0, http.StatusBadRequest},
		{"empty and chunked", bytes.NewReader(nil), -1, http.StatusBadRequest},
		{"not an archive", strings.NewReader("hello"), 5, http.StatusBadRequest},
		{"truncated", bytes.NewReader(whole[:len(whole)/2]), -1, http.StatusBadRequest},
	}
}

// badVersions are upgrades that the version rules forbid. The other rules cannot be reached from 1.0.0, and
// have their own test.
var badVersions = []struct {
	version string
	words   []string
}{
	{"1.2.0", []string{"n1", "1.1"}},
	{"2.1.0", []string{"n1", "2.0"}},
	{"3.0.0", []string{"n1", "2.0"}},
	{"0.9.0", []string{"n1", "1.0.0"}},
	{"1.0.0", []string{"n1", "1.0.0"}}, // another build of it
}

func TestStage_UntrustedSigner(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	before := clusterState(t, c)
	stranger := must[string](t)(builder.Package(ctx, cli(t), "1.1.0", binaries(t, v110), key(t, "stranger")))
	for _, file := range []string{unsigned(t, v110), stranger} {
		a := must[lab.Answer](t)(c.Stage(ctx, c.Members[0], file))
		refused(t, a, http.StatusUnprocessableEntity, "sign")
		unchanged(t, c, before)
	}

	s := must[*lab.Sending](t)(c.BeginUpload(ctx, c.Members[0], must[string](t)(lab.FileDigest(stranger)), 0, sizeOf(t, stranger)))
	f := must[*os.File](t)(os.Open(stranger))
	defer f.Close()
	check(t, s.Send(io.LimitReader(f, 64<<10)))
	refused(t, must[lab.Answer](t)(s.Answer()), http.StatusUnprocessableEntity, "sign") // the rest of the body is never sent
	check(t, s.Cut())
	if _, err := c.CLI(ctx, c.Members[0], "system", "upgrade", "stage", stranger); err == nil || !strings.Contains(err.Error(), "which is not trusted here") {
		t.Errorf("command failed: %v", err)
	}
	unchanged(t, c, before)
}
