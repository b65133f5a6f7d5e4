package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// This file gives commands as an administrator does: through ssh and sudo, on a terminal.

// patientCLI keeps a busy machine from hiding hosts in a list, and shortens the probation.
const patientCLI = "THESEUS_QUICK=false THESEUS_PROBATION=1s"

// walkStep returns the blocks of one numbered step of a walk in the manual.
func walkStep(t *testing.T, page, number string) []block {
	t.Helper()
	all := blocksOf(t, filepath.Join(builder.Root(), "docs", page))
	all = slices.DeleteFunc(all, func(b block) bool { return !strings.HasPrefix(b.step, number+". ") })
	if len(all) == 0 {
		t.Fatalf("%s has no step %s", page, number)
	}
	return all
}

// walk runs a step of a walk on the first host, and compares its output.
func (l hostLab) walk(page, number string) {
	l.t.Helper()
	l.walkOn(l.Hosts[0], page, number)
}

// walkOn uses a terminal that cannot redraw, because the manual shows the progress of a run line by line.
func (l hostLab) walkOn(h *lab.Host, page, number string) {
	l.t.Helper()
	l.walkIn(h, ".", page, number)
}

// walkIn is like walkOn, in a directory of the host.
func (l hostLab) walkIn(h *lab.Host, dir, page, number string) {
	l.t.Helper()
	before := "cd " + dir + "; export TERM=dumb " + asOnTerminal + " " + patientCLI
	pasteBlocks(l.t, before, walkStep(l.t, page, number), func(script string) (string, error) {
		check(l.t, os.WriteFile(l.shared("pasted"), []byte(script), 0o644))
		out, err := h.Login(testContext(l.t), "sudo sh -eu /share/pasted").CombinedOutput()
		return lab.Screen(string(out)), err
	})
}
