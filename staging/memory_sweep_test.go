//go:build !race || sweep

package staging

import (
	"bytes"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// An archive is unauthenticated until it is listed, and may expand a hundredfold, so its headers must not
// stay in memory.
func TestTarGz_HeadersNotRetained(t *testing.T) {
	const files, header = 32, 1 << 20
	var d draft
	for i := range files {
		name := fmt.Sprintf("%0120d", i) // too long for a plain header
		d.parts = append(d.parts, part{name: name, pax: record("comment", strings.Repeat("x", header-400))})
	}
	archive := d.in(t, archivefile.TarGz)
	limits := archivefile.Limits{Size: 1 << 30, Entries: 2 * files, Ratio: math.MaxInt32}

	before := heapInUse()
	p, err := Open(bytes.NewReader(archive), int64(len(archive)), limits)
	if err != nil {
		t.Fatal(err)
	}
	if more := heapInUse() - before; more > files*header/4 {
		t.Errorf("%d empty files take %d bytes of memory", files, more)
	}
	runtime.KeepAlive(p)
	runtime.KeepAlive(archive)
}

func TestTarGz_DuplicateSumsFailEarly(t *testing.T) {
	var d draft
	for range 30 {
		d.parts = append(d.parts, part{name: archivefile.SumsName, body: noise(200 << 10)})
	}
	archive := d.in(t, archivefile.TarGz)
	m := &meter{r: bytes.NewReader(archive)}
	_, err := Open(m, int64(len(archive)), archivefile.DefaultLimits())
	checkProblem(t, err, model.Refused, "conflict on some file systems")
	if m.read > int64(len(archive))/4 {
		t.Errorf("read %d of %d bytes, and kept them", m.read, len(archive))
	}
}
