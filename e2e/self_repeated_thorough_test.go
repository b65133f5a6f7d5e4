//go:build thorough

package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const manyUpgrades = 20

// settledAfter is the number of upgrades after which pools, caches and records are warm. Like manyUpgrades it
// is even, because two members alternate as leader, and the leader uses more memory.
const settledAfter = 2

// passwords is the memory that two password checks use, in bytes. A member holds it until the next garbage
// collection.
const passwords = 2 * 19 << 20

// footprint is a member's resource usage.
type footprint struct {
	pid            int
	files, sockets int   // open descriptors: sockets, and all others
	anonymous      int64 // bytes of anonymous memory
	data           int64 // bytes in its data directory
	beside         int64 // number of files in its binary's directory
}

// Repeated upgrades make small leaks visible.
func TestRepeatedUpgrades_NoLeaks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	var settled map[string]footprint
	for i := range manyUpgrades {
		b := lab.Build{Version: fmt.Sprintf("1.0.%d", i+1), Tags: v110.Tags} // built from the code of the other test version
		ctx := testContext(t)
		m := followers(t, c)[i%2]
		check(t, c.Staged(ctx, m, archive(t, b)))
		check(t, c.Run(ctx, m, `{"probation":"0s"}`))
		if end := followed(t, c); end.Status != string(model.PhaseFinished) {
			t.Fatalf("upgrade %d ended %+v", i+1, end)
		}
		if i+1 == settledAfter {
			settled = footprints(t, c)
		}
	}
	for name, is := range footprints(t, c) {
		was := settled[name]
		t.Logf("%s: %+v, then %+v", name, was, is)
		if is.pid != was.pid {
			t.Errorf("%s: process %d became %d", name, was.pid, is.pid)
		}
		if is.files > was.files+2 { // a file may be open for reading at this moment
			t.Errorf("%s: %d files and pipes open, after %d upgrades %d", name, is.files, settledAfter, was.files)
		}
		// Members pool up to this many connections to each other. In `make thorough`, a leak of one
		// connection per upgrade would exceed this number.
		const pooled = 8
		if is.sockets > was.sockets+pooled {
			t.Errorf("%s: %d sockets open, after %d upgrades %d", name, is.sockets, settledAfter, was.sockets)
		}
		if is.beside != was.beside {
			t.Errorf("%s: %d files beside its binary, after %d upgrades %d", name, is.beside, settledAfter, was.beside)
		}
		if is.anonymous > was.anonymous+passwords {
			t.Errorf("%s: %d bytes of memory, after %d upgrades %d", name, is.anonymous, settledAfter, was.anonymous)
		}
		if is.data > was.data+was.data/2 {
			t.Errorf("%s: %d bytes of data, after %d upgrades %d", name, is.data, settledAfter, was.data)
		}
	}
}

func footprints(t *testing.T, c *lab.Cluster) map[string]footprint {
	t.Helper()
	all := map[string]footprint{}
	for _, m := range c.Members {
		p, runs := m.Daemon()
		if !runs {
			t.Fatalf("%s does not run", m.Name)
		}
		proc := filepath.Join("/proc", strconv.Itoa(p.PID))
		files, sockets := opened(t, filepath.Join(proc, "fd"))
		all[m.Name] = footprint{pid: p.PID, files: files, sockets: sockets, anonymous: anonymous(t, proc),
			data: taken(t, m.Data()), beside: beside(t, m)}
	}
	return all
}

func opened(t *testing.T, dir string) (files, sockets int) {
	t.Helper()
	for _, fd := range must[[]os.DirEntry](t)(os.ReadDir(dir)) {
		to, err := os.Readlink(filepath.Join(dir, fd.Name()))
		switch {
		case errors.Is(err, fs.ErrNotExist): // closed just now
		case strings.HasPrefix(to, "socket:"):
			sockets++
		default:
			files++
		}
	}
	return files, sockets
}

// anonymous is RssAnon of proc(5), in bytes.
func anonymous(t *testing.T, proc string) int64 {
	t.Helper()
	for line := range strings.Lines(string(must[[]byte](t)(os.ReadFile(filepath.Join(proc, "status"))))) {
		if rest, found := strings.CutPrefix(line, "RssAnon:"); found {
			return must[int64](t)(strconv.ParseInt(strings.Fields(rest)[0], 10, 64)) << 10
		}
	}
	t.Fatal("no RssAnon")
	return 0
}

// taken is the size of all files below dir, except the recent log, which grows up to its own limit.
func taken(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	check(t, filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), "recent.log") {
			return err
		}
		info, err := e.Info()
		if err == nil {
			bytes += info.Size()
		}
		return err
	}))
	return bytes
}

// beside counts the files in the directory of m's binary.
func beside(t *testing.T, m *lab.Member) int64 {
	t.Helper()
	return int64(len(must[[]os.DirEntry](t)(os.ReadDir(m.Bin()))))
}
