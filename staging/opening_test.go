package staging

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/staging/archivefile"
)

// filler returns 1 MiB of incompressible data, far more than a proof.
func filler() string {
	b := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}

// proofLast returns a package with its proof after the binaries, as other tools write it.
func proofLast(t *testing.T, key *Key, f archivefile.Format) []byte {
	t.Helper()
	d := good(key)
	d.replace("bin/linux/amd64/theseusd", daemonFor("linux/amd64")+filler())
	return d.in(t, f)
}

// proofOffset returns how many bytes had arrived when Opening found the proof, or -1 if it never did.
func proofOffset(t *testing.T, archive []byte) int {
	t.Helper()
	p, err := Open(bytes.NewReader(archive), int64(len(archive)), archivefile.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	want, err := p.Proof()
	if err != nil {
		t.Fatal(err)
	}
	var opening Opening
	for at := 0; at < len(archive); at += 1000 {
		got, found := opening.Add(archive[at:min(at+1000, len(archive))])
		if !found {
			continue
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("wrong proof:\n%s", diff)
		}
		return at
	}
	return -1
}

func TestOpening_ReadsProofBeforeBinaries(t *testing.T) {
	key, _ := newKey(t)
	other, _ := newKey(t)
	dirs := bins(t, "linux/amd64")
	write(t, dirs["linux/amd64"]+"/theseusd", daemonFor("linux/amd64")+filler())
	for _, format := range formats {
		archive := build(t, Recipe{Version: "1.1.0", Bins: dirs, Format: format, Key: &key})
		if at := proofOffset(t, archive); at < 0 || at > 128<<10 {
			t.Errorf("%s: after %d bytes of %d", format, at, len(archive))
		}
		p, err := Open(bytes.NewReader(archive), int64(len(archive)), archivefile.DefaultLimits())
		if err != nil {
			t.Fatal(err)
		}
		var again bytes.Buffer
		if err := Sign(t.Context(), &again, p, other, true); err != nil {
			t.Fatal(err)
		}
		if at := proofOffset(t, again.Bytes()); at < 0 || at > 128<<10 {
			t.Errorf("%s that was signed again: after %d bytes of %d", format, at, again.Len())
		}
	}
}

// Opening ignores a proof that comes after the binaries, which is where older releases and other tools put
// it.
func TestOpening_IgnoresProofAfterBinaries(t *testing.T) {
	key, _ := newKey(t)
	for _, format := range formats {
		archive := proofLast(t, &key, format)
		if at := proofOffset(t, archive); at >= 0 {
			t.Errorf("%s: found a proof after %d bytes, want none", format, at)
		}
	}
}

func TestSign_MovesProofFirst(t *testing.T) {
	key, trust := newKey(t)
	for _, format := range formats {
		archive := proofLast(t, nil, format)
		p, err := Open(bytes.NewReader(archive), int64(len(archive)), archivefile.DefaultLimits())
		if err != nil {
			t.Fatal(err)
		}
		var signed bytes.Buffer
		if err := Sign(t.Context(), &signed, p, key, false); err != nil {
			t.Fatal(err)
		}
		if _, err := verify(t, signed.Bytes(), archivefile.DefaultLimits(), trust); err != nil {
			t.Error(err)
		}
		if proofOffset(t, signed.Bytes()) < 0 {
			t.Errorf("%s: its proof is not first", format)
		}
	}
}
