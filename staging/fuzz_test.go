package staging

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Any input is either refused with a Problem, or has the content that it declares.
func FuzzPackage(f *testing.F) {
	key, trust := newKey(f)
	trust.AllowUnsigned = true
	f.Add(good(nil).bytes(f))
	f.Add(good(&key).bytes(f))
	f.Add(pack(f, nil))
	f.Add(good(&key).in(f, archivefile.TarGz))
	f.Add(withMigrations(nil).bytes(f))
	f.Add(withMigrations(&key).in(f, archivefile.TarGz))
	f.Fuzz(func(t *testing.T, archive []byte) { checkArchive(t, archive, trust) })
}

// FuzzTar is like FuzzPackage for the tar stream inside a valid gzip file.
func FuzzTar(f *testing.F) {
	f.Add(good(nil).tar(f))
	d := good(nil)
	d.tail = []part{{name: strings.Repeat("long", 40), body: "x"}, {name: "x", pax: record("GNU.sparse.major", "1") + record("GNU.sparse.minor", "0")}}
	f.Add(d.tar(f))
	f.Add(withMigrations(nil).tar(f))
	f.Fuzz(func(t *testing.T, body []byte) { checkArchive(t, zipped(t, body), Trust{AllowUnsigned: true}) })
}

func checkArchive(t *testing.T, archive []byte, trust Trust) {
	t.Helper()
	limits := archivefile.Limits{Size: 1 << 20, Entries: 50, Ratio: 20}
	facts, err := verify(t, archive, limits, trust)
	if err != nil {
		if model.KindOf(err) == "" {
			t.Fatalf("got %v, want a Problem", err)
		}
		return
	}
	p, err := Open(bytes.NewReader(archive), int64(len(archive)), limits)
	if err != nil {
		t.Fatal(err)
	}
	checkOpening(t, archive, p)
	for platform, image := range facts.Images {
		r, size, err := p.Binary(platform)
		checkBinary(t, platform, image, r, size, err)
	}
	for _, m := range facts.Migrations {
		for platform, image := range m.Images {
			r, size, err := p.Migration(m.Name, platform)
			checkBinary(t, m.Name+" for "+platform, image, r, size, err)
		}
	}
}

// checkOpening checks that the proof extracted during an upload equals the complete package's.
func checkOpening(t *testing.T, archive []byte, p *Package) {
	t.Helper()
	var opening Opening
	for len(archive) > 0 {
		n := min(len(archive), 100)
		early, found := opening.Add(archive[:n])
		if archive = archive[n:]; !found {
			continue
		}
		proof, err := p.Proof()
		if early.Signature == nil {
			proof.Signature = nil // the signature comes later in the archive
		}
		if diff := cmp.Diff(proof, early, cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Fatalf("the early proof differs from the final one: %v\n%s", err, diff)
		}
	}
}

// checkBinary reads a binary and compares it with its size and digest.
func checkBinary(t *testing.T, what, image string, r io.Reader, size int64, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(r)
	if err != nil || int64(len(body)) != size || imageOf(string(body)) != image {
		t.Fatalf("%s: %d bytes, stated %d, %v", what, len(body), size, err)
	}
}

func FuzzManifest(f *testing.F) {
	f.Add([]byte(goodManifest))
	f.Add([]byte(ruled("3.6.0")))
	f.Add([]byte("name: &a [*a]\n"))
	f.Add([]byte(migratingManifest))
	f.Add([]byte(goodManifest + "migrations: [{phase: task, name: 1e3}, {name: a, phase: expand, deadline: 61s, memory: 1025KiB}]\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := parseManifest(text)
		if err != nil {
			var p *model.Problem
			if !errors.As(err, &p) || p.Kind != model.Refused {
				t.Fatalf("got %v, want Refused", err)
			}
			return
		}
		again, err := parseManifest(m.format())
		if diff := cmp.Diff(m, again); err != nil || diff != "" {
			t.Fatalf("round trip: %v\n%s", err, diff)
		}
	})
}

// A signature is trusted only if the trusted key made it, and only for the signed message.
func FuzzSignature(f *testing.F) {
	key, trust := newKey(f)
	other, _ := newKey(f)
	signed := good(nil).sums.format()
	f.Add(signed, key.sign(signed, "1.1.0"))
	f.Add(signed, other.sign(signed, "1.1.0"))
	f.Add([]byte("other sums"), key.sign(signed, "1.1.0"))
	f.Add(signed, []byte("untrusted comment: x\n"))
	f.Fuzz(func(t *testing.T, message, text []byte) {
		by, err := trust.checkSignature(message, text)
		switch {
		case err != nil && model.KindOf(err) != model.Refused:
			t.Fatalf("got %v, want Refused", err)
		case err == nil && (!by.trusted || !bytes.Equal(message, signed)):
			t.Fatalf("accepted %+v for message %q with signature %q", by, message, text)
		}
	})
}

// A key file that loads must survive a round trip.
func FuzzTrustedKeys(f *testing.F) {
	key, _ := newKey(f)
	f.Add("untrusted comment: minisign public key\n" + key.Public() + "\n")
	f.Add(key.Public() + "\n\n" + key.Public())
	f.Add("untrusted comment:\n")
	path := filepath.Join(f.TempDir(), "keys")
	f.Fuzz(func(t *testing.T, text string) {
		path := path + strconv.Itoa(os.Getpid())
		read := func(text string) (Trust, error) {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return LoadTrust([]string{path}, false)
		}
		trust, err := read(text)
		if err != nil {
			if model.KindOf(err) != model.Malformed {
				t.Fatalf("got %v, want a Problem", err)
			}
			return
		}
		var words []string
		for _, key := range trust.keys {
			words = append(words, key.String())
		}
		again, err := read(strings.Join(words, "\n"))
		if err != nil || !reflect.DeepEqual(trust, again) || len(trust.keys) == 0 {
			t.Fatalf("%v, %v", trust.keys, err)
		}
	})
}

func FuzzSums(f *testing.F) {
	f.Add(good(nil).sums.format())
	f.Add([]byte("\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		all, err := parseSums(text)
		if err != nil {
			if model.KindOf(err) != model.Refused {
				t.Fatalf("got %v, want Refused", err)
			}
			return
		}
		again, err := parseSums(all.format())
		if diff := cmp.Diff(all, again); err != nil || diff != "" {
			t.Fatalf("round trip: %v\n%s", err, diff)
		}
	})
}
