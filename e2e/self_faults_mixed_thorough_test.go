//go:build thorough

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// The leader's disk fills during other members' turns, a second member's log reader exits, and a third gets
// SIGHUP. The upgrade finishes and each fault is reported.
func TestUpgrade_FullDiskClosedLogAndSIGHUP(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) {
		p.Prepare = func(m *lab.Member) error {
			switch m.Name {
			case "n1":
				return syscall.Mount("tmpfs", m.Data(), "tmpfs", 0, "size=256m")
			case "n2":
				m.Under = []string{"sh", "-c", `"$0" "$@" 2>&1 | sed /upgrade=/q`}
			}
			return nil
		}
	})
	full, unread, hungUp := c.Members[0], c.Members[1], c.Members[2]
	t.Cleanup(func() { check(t, syscall.Unmount(full.Data(), syscall.MNT_DETACH)) })
	ctx := testContext(t)
	check(t, c.Transfer(ctx, full))
	before := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.Staged(ctx, unread, archive(t, v110)))
	watch := c.Watch(ctx)

	check(t, c.Run(ctx, unread, `{"probation":"2s"}`))
	check(t, lab.Until(ctx, "a member in its probation", func() (bool, error) { return c.AnyInStep(ctx, unread, model.StepProbation) }))
	filler := fillUp(t, full.Data())
	reloads(t, hungUp)
	writeUntilError(t, c, unread, full.Name, "no space left on device")
	awaitUnready(t, full, "no space left on device")
	check(t, os.Remove(filler))
	end := followed(t, c)

	if _, two := watch.Stop(); len(two) != 0 {
		t.Errorf("two members were out at once: %v", two)
	}
	if end.Status != "finished" {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
	check(t, full.AwaitReady(ctx))
	awaitInfoErrors(t, c, full, unread.Name, "its log cannot be written")
}

// fillUp fills the file system of dir with one file.
func fillUp(t *testing.T, dir string) (path string) {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "filler"))
	check(t, err)
	for piece := make([]byte, 1<<20); len(piece) > 0; {
		if _, err = f.Write(piece); err != nil {
			piece = piece[:len(piece)/2] // the free space may be smaller than a piece
		}
	}
	if !errors.Is(errors.Join(err, f.Close()), syscall.ENOSPC) {
		t.Fatalf("filling %s ended with %v", dir, err)
	}
	return f.Name()
}

// writeUntilError writes records through m until its errors contain all of words. One write may not be
// enough, because the log can use already allocated space for a while.
func writeUntilError(t *testing.T, c *lab.Cluster, m *lab.Member, words ...string) {
	t.Helper()
	ctx, big := testContext(t), strings.Repeat("x", 256<<10)
	check(t, lab.Until(ctx, m.Name+" to say "+strings.Join(words, ", "), func() (bool, error) {
		body := fmt.Sprintf(`{"Name":"big-%d","Params":{"big":%q}}`, time.Now().UnixNano(), big)
		_, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/profiles", "", body))
		all, sick := infoErrors(ctx, c, m)
		missing := slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(all, w) })
		return !missing, errors.Join(err, sick, errors.New("it says "+all))
	}))
}

// awaitUnready waits until m reports why as its reason for not being ready.
func awaitUnready(t *testing.T, m *lab.Member, why string) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, m.Name+" to say why it is not ready", func() (bool, error) {
		_, err := m.Ready(ctx)
		return err != nil && strings.Contains(err.Error(), why), err
	}))
}

// reloads sends SIGHUP to m until it logs a reload. A restarting member ignores the signal, because it
// rereads everything anyway.
func reloads(t *testing.T, m *lab.Member) {
	t.Helper()
	check(t, lab.Until(testContext(t), m.Name+" to reload", func() (bool, error) {
		if err := m.Signal(syscall.SIGHUP); err != nil {
			return false, err
		}
		log, err := os.ReadFile(m.Log())
		return strings.Contains(string(log), "reloaded the certificates"), err
	}))
}
