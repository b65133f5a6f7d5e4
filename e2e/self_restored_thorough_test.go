//go:build thorough

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestRestoredMember_RevertedAgainAfterRollback(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	through, restored := c.Members[0], c.Members[2]
	check(t, c.Staged(ctx, through, archive(t, v110)))
	check(t, c.Run(ctx, through, `{"probation":"0s","hold":true}`))
	until(t, c, through, "the upgrade to be held", func(s lab.Status) bool { return s.Status == "finished" })
	restore := snapshotDisks(t, restored)
	asked(t, c, through, rollbackPath)
	until(t, c, through, "the rollback to end", func(s lab.Status) bool { return s.Status == "failed" })

	// While the rolled-back upgrade is still staged, the restored member is reverted again.
	restore()
	until(t, c, through, "the member to be reverted again", func(s lab.Status) bool {
		_, after, found := strings.Cut(strings.Join(s.Transcript, "\n"), "runs the new binary again")
		return found && strings.Contains(after, restored.Name+": reverted")
	})

	// Once that upgrade is unstaged, the next package downgrades the restored member.
	a, err := c.Unstage(ctx, through)
	if err != nil || a.Status/100 != 2 {
		t.Fatalf("unstage: %+v, %v", a, err)
	}
	restore()
	check(t, lab.Until(ctx, "an issue about the restored member", func() (bool, error) {
		info, err := c.Do(ctx, through, get("/api/v3/info"))
		return err == nil && strings.Contains(string(info.Body), "which was rolled back"), nil
	}))
	if s := upgraded(t, c, lab.Build{Version: "1.0.1"}, `{"probation":"0s","soak":"0s"}`); s.Status != "finished" {
		t.Errorf("the upgrade to 1.0.1 is %s: %s", s.Status, s.Final)
	}
}

// snapshotDisks copies the disks of a member, and returns a function that restarts it from the copy.
func snapshotDisks(t *testing.T, m *lab.Member) (restore func()) {
	t.Helper()
	ctx, saved := testContext(t), t.TempDir()
	whileStopped := func(do func()) {
		check(t, m.Stop(ctx))
		do()
		check(t, m.Start())
		check(t, m.AwaitReady(ctx))
	}
	whileStopped(func() { check(t, exec.Command("cp", "-a", m.Bin(), m.Data(), saved).Run()) })
	return func() {
		whileStopped(func() {
			for _, dir := range []string{m.Bin(), m.Data()} {
				check(t, os.RemoveAll(dir))
				check(t, exec.Command("cp", "-a", filepath.Join(saved, filepath.Base(dir)), dir).Run())
			}
		})
	}
}
