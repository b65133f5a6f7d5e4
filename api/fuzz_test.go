package api

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/stage"
)

func FuzzContentRange(f *testing.F) {
	f.Add("bytes 0-9/10")
	f.Add("bytes 5-5/4611686018427387903")
	f.Add("bytes */10")
	f.Add("bytes 9-0/10")
	f.Fuzz(func(t *testing.T, header string) {
		part, total, err := parseRange(header)
		if err != nil {
			if model.KindOf(err) != model.Malformed {
				t.Fatalf("no problem: %v", err)
			}
			return
		}
		again := fmt.Sprintf("bytes */%d", total)
		if part.From != stage.NoBytes {
			if part.From < 0 || part.From >= part.Until || part.Until > total {
				t.Errorf("%q is %+v of %d", header, part, total)
			}
			again = fmt.Sprintf("bytes %d-%d/%d", part.From, part.Until-1, total)
		}
		same, whole, err := parseRange(again)
		if diff := cmp.Diff(part, same); err != nil || diff != "" || whole != total {
			t.Errorf("%q is %q again: %v\n%s", header, again, err, diff)
		}
	})
}
