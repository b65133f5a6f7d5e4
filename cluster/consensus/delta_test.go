package consensus

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func random(seed byte, size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// encoded returns the size of the delta from base to piece, after checking that applying the delta reproduces
// piece.
func encoded(t *testing.T, base, piece []byte) int {
	t.Helper()
	x, err := newDeltaIndex(bytes.NewReader(base), int64(len(base)))
	if err != nil {
		t.Fatal(err)
	}
	delta, err := x.Append(nil, piece)
	if err != nil {
		t.Fatal(err)
	}
	if delta == nil {
		return len(piece)
	}
	out := make([]byte, len(piece))
	if err := applyDelta(out, delta, bytes.NewReader(base)); err != nil || !bytes.Equal(out, piece) {
		t.Fatalf("the delta does not yield the piece: %v", err)
	}
	return len(delta)
}

func TestAppend_DeltaOmitsSharedBytes(t *testing.T) {
	base, added := random(1, 4<<20), random(2, 100_000)
	for name, c := range map[string]struct {
		piece []byte
		most  int
	}{
		"shifted":             {base[12345:600_000], 20},
		"the end of the base": {base[len(base)-300_001:], 20},
		"an insertion":        {slices.Concat(base[:200_001], added, base[200_001:500_000]), len(added) + 40},
		"a deletion":          {slices.Concat(base[7:200_000], base[900_003:1_200_000]), 40},
		"new bytes":           {added, len(added)},
	} {
		if size := encoded(t, base, c.piece); size > c.most {
			t.Errorf("%s: %d bytes, want at most %d", name, size, c.most)
		}
	}
}

func FuzzAppend(f *testing.F) {
	f.Add(random(1, 3*deltaBlock), random(1, 2*deltaBlock), uint16(77))
	f.Add(make([]byte, 2*deltaBlock), make([]byte, 5*deltaBlock), uint16(0))
	f.Add([]byte{}, []byte("x"), uint16(1))
	f.Fuzz(func(t *testing.T, base, added []byte, cut uint16) {
		at := min(int(cut), len(base))
		encoded(t, base, slices.Concat(base[at:], added, base[:at]))
		_ = applyDelta(make([]byte, cut), added, bytes.NewReader(base)) // arbitrary input may fail, but must not panic
	})
}

func TestApply_Malformed(t *testing.T) {
	base := bytes.NewReader([]byte("0123456789"))
	for name, delta := range map[string][]byte{
		"too short":         appendCopy(nil, 0, 3),
		"too long":          appendCopy(nil, 0, 5),
		"beyond the base":   appendCopy(nil, 8, 4),
		"truncated literal": appendLiteral(nil, []byte("abcd"))[:3],
		"truncated offset":  appendCopy(nil, 0, 4)[:1],
	} {
		if err := applyDelta(make([]byte, 4), delta, base); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
