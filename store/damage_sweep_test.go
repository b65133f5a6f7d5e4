//go:build !race || sweep

package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// A corrupt page in any file yields an error that names the file and the remedy.
func TestOpen_CorruptPages(t *testing.T) {
	s, c := newMember(t), newArchive(100, 1)
	s.mustCommit(configAt(1, "n1"), clusterInit(fsm.Level), commandAt(3, c.announceCommand()))
	s.mustCommit(c.logs(4)...)
	for i := range 30 {
		s.mustCommit(commandAt(uint64(5+i), profile(strings.Repeat("p", 200)+fmt.Sprint(i))))
	}
	s.close()
	files := contentsBelow(t, s.dir)
	for name, whole := range files {
		if ext := filepath.Ext(name); ext != ".db" && ext != ".wal" {
			continue
		}
		damaged, page := 0, os.Getpagesize()
		for at := 0; at < len(whole.held); at += page {
			dir := t.TempDir()
			for other, c := range files {
				c.write(t, filepath.Join(dir, other))
			}
			bad := contents{held: bytes.Clone(whole.held), size: whole.size}
			copy(bad.held[at:], bytes.Repeat([]byte{[]byte{0x5a, 0xff, 0}[at/page%3]}, page))
			bad.write(t, filepath.Join(dir, name))
			var damage *boltfile.DamagedError
			if err := exerciseStore(dir); errors.As(err, &damage) {
				damaged++
				if damage.Path != filepath.Join(dir, name) || !strings.Contains(damage.Error(), "--join") {
					t.Errorf("%s, page %d: %v", name, at/page, damage)
				}
			}
		}
		if damaged == 0 {
			t.Errorf("%s: no damage was found", name)
		}
	}
}
