package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

func TestUpgrade_NoClientErrors(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	file := fullArchive(t, thisBuild) // the build v110 would take `make test` a minute to compile
	before := must[lab.Snapshot](t)(c.Look(ctx))
	load := must[*lab.Load](t)(c.StartLoad(ctx, 20*time.Millisecond))
	watch := c.Watch(ctx)
	compare := watchEvents(t, c)

	end := upgradedWith(t, c, file, quick)

	tallies := load.Stop()
	compare()
	looks, two := watch.Stop()
	if end.Status != string(model.PhaseFinished) || !end.Completed || end.To != "1.1.0" {
		t.Errorf("the upgrade ended %+v", end)
	}
	if tallies.Failed() != 0 || tallies.Requests() == 0 {
		t.Errorf("%d of %d requests failed: %v", tallies.Failed(), tallies.Requests(), tallies.Failures())
	}
	if looks == 0 || len(two) != 0 {
		t.Errorf("looked %d times, two members were out at once: %v", looks, two)
	}
	if err := load.Lost(ctx, c.Members[0]); err != nil {
		t.Error(err)
	}
	runs(t, c, before, thisBuild, samePID)
	checkVerify(t, c, thisBuild.Version)
	checkReceipt(t, c, tallies)
	checkCompletedStatus(t, end)
	loggedNoError(t, c)
	var kept model.BackupList
	check(t, c.Get(ctx, c.Members[0], "/api/v3/backups", &kept))
	if len(kept.Backups) != 1 || kept.Backups[0].Version != "1.0.0" || !strings.Contains(strings.Join(end.Transcript, "\n"), kept.Backups[0].Name) {
		t.Errorf("the backups are %+v", kept)
	}
	t.Logf("%d requests, out of service for %s, writes stalled for %s", tallies.Requests(), tallies.LongestGap(), tallies.LongestStall())
}

// loggedNoError checks that no member has logged a line at the level ERROR.
func loggedNoError(t *testing.T, c *lab.Cluster) {
	t.Helper()
	for _, m := range c.Members {
		for line := range strings.Lines(string(must[[]byte](t)(os.ReadFile(m.Log())))) {
			if strings.Contains(line, " level=ERROR ") {
				t.Errorf("%s logged: %s", m.Name, line)
			}
		}
	}
}

const (
	samePID = true
	anyPID  = false
)

// runs checks that every member runs b, according to the kernel, the API and the file on disk.
func runs(t *testing.T, c *lab.Cluster, before lab.Snapshot, b lab.Build, same bool) {
	t.Helper()
	after := must[lab.Snapshot](t)(c.Look(testContext(t)))
	image := must[string](t)(lab.FileImage(filepath.Join(binaries(t, b), "theseusd")))
	for _, m := range c.Members {
		was, is := before.Members[m.Name], after.Members[m.Name]
		want := lab.Running{PID: is.PID, Image: image, Version: b.Version, Says: image}
		if same {
			want.PID = was.PID
		}
		if diff := cmp.Diff(want, is); diff != "" {
			t.Errorf("%s: %s", m.Name, diff)
		}
		if got := must[string](t)(lab.FileImage(m.Binary())); got != image {
			t.Errorf("%s has %s on its disk, not %s", m.Name, got, image)
		}
	}
}

func TestConsistentRead_DeposedLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	leader := leaderOf(t, c, c.Members[0])
	follower := allBut(c, leader)[0]
	check(t, c.CreateProfile(ctx, follower, "fresh"))
	write := func(value string) {
		a, err := c.Do(ctx, follower, lab.Text("POST", "/api/v3/profiles/fresh/params/k", "", value))
		answered(t, a, err, http.StatusOK)
	}
	write(`"old"`)
	conn := must[*lab.Conn](t)(lab.Dial(ctx, leader.API, c.CA))
	defer conn.Close()

	check(t, leader.Signal(syscall.SIGSTOP))
	check(t, lab.Until(ctx, "another leader", func() (bool, error) {
		now, err := c.Leader(ctx, follower)
		return err == nil && now != leader, err
	}))
	write(`"new"`)
	// The request is already in the socket when the old leader resumes, so it arrives before news of the
	// election.
	question := get("/api/v3/profiles/fresh/params/k?consistent=true")
	question.Auth = c.Auth
	check(t, conn.Send(question))
	check(t, leader.Signal(syscall.SIGCONT))

	a := must[lab.Answer](t)(conn.Receive(question.Method))
	if a.Status == http.StatusOK && strings.TrimSpace(string(a.Body)) != `"new"` {
		t.Errorf("a consistent read through the old leader is stale: %s", a.Body)
	}
	if a.Status != http.StatusOK && a.Status != http.StatusServiceUnavailable {
		t.Errorf("a consistent read through the old leader: %v", a.Unexpected())
	}
}
