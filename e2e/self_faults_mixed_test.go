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

// fillUp writes a file into the file system of dir until nothing more fits.
func fillUp(t *testing.T, dir string) (path string) {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "filler"))
	check(t, err)
	for piece := make([]byte, 1<<20); len(piece) > 0; {
		if _, err = f.Write(piece); err != nil {
			piece = piece[:len(piece)/2] // what is left may be less than a piece
		}
	}
	if !errors.Is(errors.Join(err, f.Close()), syscall.ENOSPC) {
		t.Fatalf("filling %s ended with %v", dir, err)
	}
	return f.Name()
}

// writeUntilSaid writes records through m until it complains of all of words: a log takes
// entries for a while in the room that it has.
func writeUntilSaid(t *testing.T, c *lab.Cluster, m *lab.Member, words ...string) {
	t.Helper()
	ctx, big := within(t), strings.Repeat("x", 256<<10)
	check(t, lab.Until(ctx, m.Name+" to say "+strings.Join(words, ", "), func() (bool, error) {
		body := fmt.Sprintf(`{"Name":"big-%d","Params":{"big":%q}}`, time.Now().UnixNano(), big)
		_, err := c.Do(ctx, m, lab.Text("POST", "/api/v3/profiles", "", body))
		all, sick := complaints(ctx, c, m)
		missing := slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(all, w) })
		return !missing, errors.Join(err, sick, errors.New("it says "+all))
	}))
}

// saysWhyUnready waits until m says why it is not ready, in the words of why.
func saysWhyUnready(t *testing.T, m *lab.Member, why string) {
	t.Helper()
	ctx := within(t)
	check(t, lab.Until(ctx, m.Name+" to say why it is not ready", func() (bool, error) {
		_, err := m.Ready(ctx)
		return err != nil && strings.Contains(err.Error(), why), err
	}))
}

// The disk of the leader fills while others take their turn, whoever reads the log of
// another member ends, and a third is sent SIGHUP.
func TestAnUpgradeEndsWellThroughThreeHarmsAndSaysEach(t *testing.T) {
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
	ctx := within(t)
	check(t, c.Transfer(ctx, full))
	before := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.Staged(ctx, unread, archive(t, v110)))
	watch := c.Watch(ctx)

	check(t, c.Run(ctx, unread, `{"probation":"2s"}`))
	check(t, lab.Until(ctx, "a member in its probation", func() (bool, error) { return c.AnyInStep(ctx, unread, model.StepProbation) }))
	filler := fillUp(t, full.Data())
	reloads(t, hungUp)
	writeUntilSaid(t, c, unread, full.Name, "no space left on device")
	saysWhyUnready(t, full, "no space left on device")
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
	complains(t, c, full, unread.Name, "its log cannot be written")
}

// reloads sends SIGHUP to m until its log says that it reloaded. One that is just restarting
// ignores it: it reads everything anew.
func reloads(t *testing.T, m *lab.Member) {
	t.Helper()
	check(t, lab.Until(within(t), m.Name+" to reload", func() (bool, error) {
		if err := m.Signal(syscall.SIGHUP); err != nil {
			return false, err
		}
		log, err := os.ReadFile(m.Log())
		return strings.Contains(string(log), "reloaded the certificates"), err
	}))
}
