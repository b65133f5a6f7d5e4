package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// ahead is a build whose wall clock is an hour ahead.
var ahead = lab.Build{Version: "1.0.0", Fault: "clock-ahead"}

// Each member has a different fault: n1 cannot create files in its data directory, n2's clock is ahead, and
// n3's disk is full.
func TestCheck_ReportsAllFindings(t *testing.T) {
	t.Parallel()
	if syscall.Geteuid() != 0 {
		t.Fatal("run as root: members get file systems of their own")
	}
	c := newCluster(t, func(p *lab.Plan) {
		p.Prepare = func(m *lab.Member) error {
			switch m.Name {
			case "n2":
				if err := os.Remove(m.Binary()); err != nil {
					return err
				}
				return lab.CopyFile(filepath.Join(binaries(t, ahead), "theseusd"), m.Binary())
			case "n3":
				return syscall.Mount("tmpfs", m.Data(), "tmpfs", 0, "size=64m,nr_inodes=300")
			}
			return nil
		}
	})
	ctx := testContext(t)
	m, full, closed := c.Named("n2"), c.Named("n3"), c.Named("n1")
	t.Cleanup(func() { check(t, syscall.Unmount(full.Data(), syscall.MNT_DETACH)) })
	check(t, c.Staged(ctx, m, archive(t, v110)))
	before, was := must[lab.Snapshot](t)(c.Look(ctx)), must[lab.Status](t)(c.Status(ctx, m))
	filler := crowd(t, full.Data())
	check(t, syscall.Mount(closed.Data(), closed.Data(), "", syscall.MS_BIND, ""))
	check(t, syscall.Mount("", closed.Data(), "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))

	r := checkReport(ctx, t, c, "POST")

	want := []string{"n1 read-only hard", "n2 clock-offset soft", "n3 disk hard", "n3 inodes hard"}
	if diff := cmp.Diff(want, blockingFindings(t, r)); diff != "" || r.OK {
		t.Errorf("%+v: %s", r, diff)
	}
	table, err := c.CLI(ctx, m, "system", "upgrade", "check", "-o", "table")
	if err == nil || !strings.Contains(table, "clock-offset  soft      n2") {
		t.Errorf("the CLI ended %v and shows %s", err, table)
	}
	a := must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", quick)))
	refused(t, a, http.StatusConflict, "n1: nothing can be written in "+closed.Data(), "n2: its clock is ahead of the other members' clocks (1h0m0s, the limit is 500ms)",
		"--ignore clock-offset", "n3: not enough free disk space", "n3: not enough free inodes", "free or add disk space")
	a = must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", `{"ignore":["clock-offset","disk"]}`)))
	refused(t, a, http.StatusUnprocessableEntity, `"disk"`, "clock-offset, clock-sync, cluster, commands, companion")
	if diff := cmp.Diff(was, must[lab.Status](t)(c.Status(ctx, m))); diff != "" {
		t.Errorf("the status changed: %s", diff)
	}
	if diff := cmp.Diff(before.Members, must[lab.Snapshot](t)(c.Look(ctx)).Members); diff != "" {
		t.Errorf("members changed: %s", diff)
	}

	check(t, syscall.Unmount(closed.Data(), syscall.MNT_DETACH))
	check(t, os.RemoveAll(filler))
	a = must[lab.Answer](t)(c.Do(ctx, m, lab.Text("POST", lab.RunPath, "", quick)))
	refused(t, a, http.StatusConflict, "--ignore clock-offset")
	if diff := cmp.Diff([]string{"n2 clock-offset soft"}, blockingFindings(t, checkReport(ctx, t, c, "GET"))); diff != "" {
		t.Error(diff)
	}
	check(t, c.Run(ctx, m, `{"probation":"1s","ignore":["clock-offset"]}`))
	end := followed(t, c)
	if text := strings.Join(end.Transcript, "\n"); end.Status != "finished" || !strings.Contains(text, "accepted by admin: clock-offset (n2: its clock is ahead of the other members' clocks, 1h0m0s)") {
		t.Errorf("upgrade ended as %+v", end)
	}
	for _, each := range c.Members {
		if a, some := actOf(trail(t, c, each), "accepted by admin: clock-offset (n2: "); !some || a.By != "admin" || a.Through != m.Name {
			t.Errorf("the audit trail of %s has %+v", each.Name, a)
		}
	}
}

// packageWithManifest returns a signed package of b with more added to its manifest.
func packageWithManifest(t *testing.T, b lab.Build, more string) (path string) {
	t.Helper()
	dir := t.TempDir()
	extra, path := filepath.Join(dir, "extra.yaml"), filepath.Join(dir, "theseus.zip")
	check(t, os.WriteFile(extra, []byte(more), 0o600))
	must[string](t)(lab.Output(t.Context(), dir, nil, cli(t), "package", "build", "--version", b.Version, "--manifest", extra,
		"--bin", lab.Platform()+"="+daemonOnly(t, b), "--key", key(t, "release"), "-o", path))
	return path
}

// crowd leaves a small file system with little free space and few inodes.
func crowd(t *testing.T, dir string) (filler string) {
	t.Helper()
	filler = filepath.Join(dir, "filler")
	check(t, os.Mkdir(filler, 0o700))
	var st syscall.Statfs_t
	check(t, syscall.Statfs(dir, &st))
	const left = 160 << 10 // less than four times the records
	check(t, os.WriteFile(filepath.Join(filler, "bytes"), make([]byte, int64(st.Bavail)*st.Bsize-left), 0o600))
	for i := range st.Ffree - 40 {
		check(t, os.Symlink("x", filepath.Join(filler, fmt.Sprint(i)))) // takes an inode and no block
	}
	return filler
}

// blockingFindings summarizes the blocking findings, and checks that each has a limit and a remedy where one applies.
func blockingFindings(t *testing.T, r model.CheckReport) (short []string) {
	t.Helper()
	for _, f := range r.Refusals() {
		short = append(short, fmt.Sprintf("%s %s %s", f.Member, f.Name, f.Severity))
		if f.Remedy == "" || f.Name != "read-only" && (f.Measured == "" || f.Limit == "") {
			t.Errorf("incomplete report: %+v", f)
		}
	}
	return short
}
