package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// afterReleases is this source with the version that follows the newest release.
var afterReleases = lab.Build{Version: "1.9.0"}

// wantConverted checks a saved cluster from before 1.8 that has started, and completes its upgrade as
// docs/older-releases.md says.
func (s saved) wantConverted(t *testing.T, r released.Release) {
	ctx, m, was := testContext(t), s.Members[0], s.facts.Status
	awaitFeatures(t, s.Cluster)
	for _, m := range s.Members {
		if kept := must[fsm.Recorded](t)(store.Peek(keptCopy(t, m), "")); kept.Level != r.Level {
			t.Errorf("the copy of %s is at %+v", m.Name, kept)
		}
	}
	before := must[lab.Snapshot](t)(s.Look(ctx))

	file := filepath.Join(t.TempDir(), "package.zip")
	must[string](t)(lab.Output(ctx, s.dir, nil, cli(t), "package", "build", "--version", afterReleases.Version,
		"--bin", lab.Platform()+"="+daemonOnly(t, afterReleases), "--key", savedKey, "-o", file))
	must[string](t)(s.CLI(ctx, m, "system", "upgrade", file, "--soak", "0"))
	if end := followed(t, s.Cluster); !end.Completed || end.To != afterReleases.Version {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, s.Cluster, before, afterReleases, samePID)

	history := listed(t, s.Cluster, m, historyList)
	i := slices.IndexFunc(history, func(item listItem) bool { return string(item["to"]) == `"`+was.To+`"` })
	if i < 0 {
		t.Fatalf("the history lacks the upgrade to %s: %s", was.To, history)
	}
	want := model.OutcomeFailed
	if was.Status == "finished" {
		want = model.OutcomeCompleted
	}
	if got := string(history[i]["outcome"]); got != `"`+string(want)+`"` {
		t.Errorf("the upgrade was %s, and its outcome is %s", was.Status, got)
	}
	past := must[lab.Answer](t)(s.Do(ctx, m, get("/api/v3/"+historyList+"/"+strings.Trim(string(history[i]["id"]), `"`))))
	wantWords(t, string(past.Body), was.Transcript[0], "every member was started with theseusd "+afterReleases.Version)

	if r.Level < 6 { // every member had the CA's key
		check(t, lab.Until(ctx, "a new CA", func() (bool, error) {
			var cas []model.CA
			err := s.Get(ctx, m, "/api/v3/system/consensus/ca", &cas)
			return len(cas) == 2, err
		}))
		check(t, s.Join(ctx, furtherOf(t, s.Cluster, afterReleases)))
	}
}

// keptCopy returns the one copy that m has made of its old data.
func keptCopy(t *testing.T, m *lab.Member) string {
	t.Helper()
	all := must[[]string](t)(filepath.Glob(filepath.Join(m.Data(), "*before-upgrade-*")))
	if len(all) != 1 {
		t.Fatalf("%s has the copies %q", m.Name, all)
	}
	return all[0]
}

func startAll(t *testing.T, members []*lab.Member) {
	for _, m := range members {
		check(t, m.Start())
	}
}

// Two members wait for the third, are killed, and go on without it. Then all three begin again from their copies.
func TestOldData_LostMemberAndCopy(t *testing.T) {
	t.Parallel()
	s := unpackSaved(t, released.All[0], afterReleases)
	ctx, two := testContext(t), s.Members[:2]
	startAll(t, two)
	var peers []string
	for _, m := range two {
		check(t, lab.Until(ctx, m.Name+" to wait", func() (bool, error) {
			return strings.Contains(m.LogTail(1000), `must be started on n3`), nil
		}))
		var identity struct{ ID string }
		check(t, json.Unmarshal(must[[]byte](t)(os.ReadFile(filepath.Join(m.Data(), "member.json"))), &identity))
		peers = append(peers, fmt.Sprintf(`{"id": %q, "address": %q}`, identity.ID, m.Raft))
	}
	if _, err := two[0].Ready(ctx); err == nil || !strings.Contains(err.Error(), "must be started on n3") {
		t.Errorf("a member that waits answers %v", err)
	}
	check(t, s.Stop(ctx))

	for _, m := range two {
		check(t, os.WriteFile(filepath.Join(m.Data(), "peers.json"), []byte("["+strings.Join(peers, ",")+"]"), 0o600))
	}
	startAll(t, two)
	all := s.Members
	s.Members = two
	s.logIn(t)
	s.wantWhole(t)
	check(t, s.Stop(ctx))

	for _, m := range two {
		must[string](t)(lab.Output(ctx, m.Data(), nil, "sh", "-ec", `rm -rf raft.db raft-wal state tls; cp -a "$1"/. .`, "sh", keptCopy(t, m)))
	}
	s.Members = all
	startAll(t, all)
	s.logIn(t)
	s.wantWhole(t)
}

// The old release runs a rolling upgrade, so the refusal is a finding of the trial run, which precedes the first restart.
func TestOldData_TrialRunRefuses(t *testing.T) {
	t.Parallel()
	theseusd := filepath.Join(binaries(t, afterReleases), "theseusd")
	for _, r := range released.All {
		dir := t.TempDir()
		out := must[string](t)(lab.Output(testContext(t), dir, []string{"HOME=" + dir}, theseusd, "self-check", "--records", unpacked(t, fixture(r, "staged.db.gz")),
			"--", "--data-dir", dir, "--advertise", "127.0.0.1", "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0"))
		var report binary.SelfCheckReport
		check(t, json.Unmarshal([]byte(out), &report))
		if r.Level < fsm.OldestLevel {
			wantWords(t, strings.Join(report.Findings, "\n"), "complete an upgrade to 1.8 first, or stop all members")
		} else if len(report.Findings) > 0 {
			t.Errorf("%s is refused: %q", r.Version, report.Findings)
		}
	}
}
