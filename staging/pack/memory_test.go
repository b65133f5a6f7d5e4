//go:build thorough

package pack

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

// peakHeap returns the largest heap that was seen while do ran.
func peakHeap(do func()) (peak uint64) {
	done := make(chan struct{})
	go func() { defer close(done); do() }()
	for {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		peak = max(peak, m.HeapInuse)
		select {
		case <-done:
			return peak
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// TestBuild_LargeTree builds and verifies a tree of 1 GiB and 50,000 files.
func TestBuild_LargeTree(t *testing.T) {
	p := newProject(t)
	for i := range 50_000 {
		p.write(fmt.Sprintf("dist/%d/%d", i%100, i), "content", 0o644)
	}
	check(t, os.Truncate(p.path("dist/0/0"), 1<<30), exec.Command("tar", "-C", p.dir, "-czf", p.path("dist.tar.gz"), "dist").Run())
	for source, out := range map[string]string{"dist": "app.tar.gz", "dist.tar.gz:dist": "app.zip"} {
		p.write("app.yaml", head+"  /srv/app: "+source, 0o644)
		var err error
		peak := peakHeap(func() {
			if err = p.build(out, Options{}); err == nil {
				_, err = staging.VerifyFile(t.Context(), p.path(out), archivefile.DefaultLimits(), staging.Trust{AllowUnsigned: true})
			}
		})
		check(t, err)
		t.Logf("%s: peak heap %d MiB", source, peak>>20)
		if peak > 128<<20 {
			t.Errorf("%s: the heap grew to %d MiB", source, peak>>20)
		}
	}
}
