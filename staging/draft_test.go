package staging

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"hash/crc32"
	"io/fs"
	"strings"
	"testing"

	"aead.dev/minisign"

	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging/archivefile"
)

// draft builds a test package, and can break any rule of the format.
type draft struct {
	parts []part
	sums  sums    // the parts' digests, unless a test changes them
	text  *string // if set, the literal sha256sums, used instead of sums
	key   *Key
	tail  []part   // after the sums and the signature
	bare  bool     // omit sha256sums
	patch []string // old and new strings to replace in the zip, of equal length
}

type part struct {
	name   string
	body   string
	mode   fs.FileMode
	method uint16                // zip.Store, zip.Deflate or an unknown method
	tamper func(*zip.FileHeader) // modifies the zip header

	flag   byte   // tar type flag; overrides mode
	pax    string // records of a preceding PAX header
	stated int    // size in the tar header, if not the real one
}

const goodManifest = "name: theseus\nversion: 1.1.0\nplatforms: [linux/amd64, linux/arm64]\n"

// daemonFor and cliFor return fake binaries with a 1.1.0 version stamp.
func daemonFor(platform string) string {
	return "daemon for " + platform + release.StampText("theseusd", "1.1.0")
}
func cliFor(platform string) string {
	return "command line for " + platform + release.StampText("theseus", "1.1.0")
}

// good returns a draft of a valid package, signed by key.
func good(key *Key) *draft {
	d := &draft{sums: sums{}, key: key}
	d.add(part{name: archivefile.ManifestName, body: goodManifest})
	d.add(part{name: "bin/linux/amd64/theseusd", body: daemonFor("amd64"), mode: 0o755})
	d.add(part{name: "bin/linux/amd64/theseus", body: cliFor("amd64"), mode: 0o755})
	d.add(part{name: "bin/linux/arm64/theseusd", body: daemonFor("arm64"), mode: 0o755, method: zip.Deflate})
	d.add(part{name: "docs/", mode: fs.ModeDir | 0o755})
	d.add(part{name: "docs/CHANGES", body: "it is better now\n"})
	return d
}

// add appends a part that the sums cover.
func (d *draft) add(p part) {
	d.parts = append(d.parts, p)
	if !p.mode.IsDir() {
		d.sums[p.name] = sha256.Sum256([]byte(p.body))
	}
}

// at returns the named part. Changing it does not update the sums.
func (d *draft) at(name string) *part {
	for i := range d.parts {
		if d.parts[i].name == name {
			return &d.parts[i]
		}
	}
	panic("the draft has no " + name)
}

// replace changes a part's body and updates the sums.
func (d *draft) replace(name, body string) {
	d.at(name).body = body
	d.sums[name] = sha256.Sum256([]byte(body))
}

func (d *draft) remove(name string) {
	for i, p := range d.parts {
		if p.name == name {
			d.parts = append(d.parts[:i:i], d.parts[i+1:]...)
		}
	}
	delete(d.sums, name)
}

// bytes returns the archive as a zip.
func (d *draft) bytes(t testing.TB) []byte {
	t.Helper()
	return []byte(strings.NewReplacer(d.patch...).Replace(string(pack(t, d.all()))))
}

// all returns the parts, including the sums and the signature.
func (d *draft) all() []part {
	text := string(d.sums.format())
	if d.text != nil {
		text = *d.text
	}
	parts := append([]part{}, d.parts...)
	if !d.bare {
		parts = append(parts, part{name: archivefile.SumsName, body: text})
	}
	if d.key != nil {
		parts = append(parts, part{name: archivefile.SignatureName, body: string(d.key.sign([]byte(text), "test"))})
	}
	return append(parts, d.tail...)
}

// pack writes the parts as a zip, with any tampered headers.
func pack(t testing.TB, parts []part) []byte {
	t.Helper()
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, p := range parts {
		body := deflated(t, p)
		h := &zip.FileHeader{Name: p.name, Method: p.method, CRC32: crc32.ChecksumIEEE([]byte(p.body)),
			CompressedSize64: uint64(len(body)), UncompressedSize64: uint64(len(p.body))}
		if p.mode == 0 {
			p.mode = 0o644
		}
		h.SetMode(p.mode)
		if p.tamper != nil {
			p.tamper(h)
		}
		f, err := w.CreateRaw(h)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(body); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func deflated(t testing.TB, p part) []byte {
	t.Helper()
	if p.method != zip.Deflate {
		return []byte(p.body)
	}
	var out bytes.Buffer
	w, err := flate.NewWriter(&out, flate.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte(p.body)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// newKey returns a new key and a Trust for only that key.
func newKey(t testing.TB) (Key, Trust) {
	t.Helper()
	_, private, err := minisign.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	k := Key{private}
	trust, err := LoadTrust([]string{k.Public()}, false)
	if err != nil {
		t.Fatal(err)
	}
	return k, trust
}

// verify opens and verifies an archive in memory.
func verify(t testing.TB, archive []byte, l archivefile.Limits, trust Trust) (Facts, error) {
	t.Helper()
	p, err := Open(bytes.NewReader(archive), int64(len(archive)), l)
	if err != nil {
		return Facts{}, err
	}
	return p.Verify(t.Context(), trust)
}
