//go:build !race || sweep

package staging

import (
	"archive/zip"
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

func TestLimits_Enforced(t *testing.T) {
	key, trust := newKey(t)
	many := good(&key)
	for i := range 30 {
		many.add(part{name: fmt.Sprintf("docs/%d", i), body: "x"})
	}
	spread := good(&key) // only the total exceeds the ratio
	for i := range 8 {
		spread.add(part{name: fmt.Sprintf("zeros/%d", i), body: strings.Repeat("\x00", 1<<20), method: zip.Deflate})
	}
	few := archivefile.Limits{Size: 1 << 20, Entries: 37, Ratio: 100}
	rows := []struct {
		what    string
		archive []byte
		limits  archivefile.Limits
		names   []string
	}{
		{"bytes", good(&key).bytes(t), archivefile.Limits{Size: 100, Entries: 100, Ratio: 100}, []string{"the limit of 100"}},
		{"bytes of a tar.gz", good(&key).in(t, archivefile.TarGz), archivefile.Limits{Size: 100, Entries: 100, Ratio: 100}, []string{"the limit of 100"}},
		{"entries", many.bytes(t), few, []string{"38 files", "the limit of 37"}},
		{"entries of a tar.gz", many.in(t, archivefile.TarGz), few, []string{"38 files", "the limit of 37"}},
		{"total ratio", spread.bytes(t), archivefile.DefaultLimits(), []string{"it unpacks", "ratio above 100"}},
		{"total ratio of a tar.gz", spread.in(t, archivefile.TarGz), archivefile.DefaultLimits(), []string{"it unpacks", "ratio above 100"}},
		{"zero limits", good(&key).bytes(t), archivefile.Limits{}, []string{"the limit of 0"}},
		{"zero entries for a tar.gz", good(&key).in(t, archivefile.TarGz), archivefile.Limits{Size: 1 << 20}, []string{"the limit of 0"}},
		{"more entries than stated", misstated(t, 5000, 8), archivefile.Limits{Size: 1 << 30, Entries: 100, Ratio: 100}, []string{"list of its files"}},
		{"fewer entries than stated", misstated(t, 3, 60000), archivefile.Limits{Size: 1 << 30, Entries: 100, Ratio: 100}, []string{"60000 files"}},
	}
	for _, r := range rows {
		t.Run(r.what, func(t *testing.T) {
			_, err := verify(t, r.archive, r.limits, trust)
			checkProblem(t, err, model.TooLarge, r.names...)
		})
	}
	for _, f := range formats {
		archive := many.in(t, f)
		if _, err := verify(t, archive, archivefile.Limits{Size: int64(len(archive)), Entries: 38, Ratio: 100}, trust); err != nil {
			t.Errorf("a %s of exactly as many entries and bytes as allowed: %v", f, err)
		}
		_, err := verify(t, archive, archivefile.Limits{Size: int64(len(archive)) - 1, Entries: 38, Ratio: 100}, trust)
		checkProblem(t, err, model.TooLarge, "the limit")
	}
}
