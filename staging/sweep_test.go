//go:build !race || sweep

package staging

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

func TestVerify_EveryTruncation(t *testing.T) {
	key, trust := newKey(t)
	for _, f := range formats {
		whole := good(&key).in(t, f)
		for n := range whole {
			if _, err := verify(t, whole[:n], archivefile.DefaultLimits(), trust); model.KindOf(err) == "" {
				t.Fatalf("%s cut after %d of %d bytes: %v", f, n, len(whole), err)
			}
		}
	}
}

// Every byte of the archive is either authenticated or irrelevant to unpacking.
func TestVerify_EveryByteFlip(t *testing.T) {
	key, trust := newKey(t)
	for _, f := range formats {
		whole := good(&key).in(t, f)
		want, err := verify(t, whole, archivefile.DefaultLimits(), trust)
		if err != nil {
			t.Fatal(err)
		}
		for n := range whole {
			corrupted := bytes.Clone(whole)
			corrupted[n] ^= 0x20
			got, err := verify(t, corrupted, archivefile.DefaultLimits(), trust)
			if err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("%s, byte %d of %d flipped: accepted with %v, want %v", f, n, len(whole), got, want)
			}
		}
	}
}
