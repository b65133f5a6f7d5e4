package migrate

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// testMember is a single-member cluster.
type testMember struct {
	nodetest.NoCluster
	t     *testing.T
	store *store.Store
	index uint64
	busy  time.Duration
}

func (p *testMember) ReadIndex(context.Context) error { return nil }

func (p *testMember) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	p.index++
	return p.store.Apply([]store.Entry{{Index: p.index, Term: 1, Data: c.Encode()}})[0], p.store.Fault()
}

func (p *testMember) done(op fsm.Op, body any) fsm.Answer {
	p.t.Helper()
	a, err := p.Propose(p.t.Context(), fsm.New(op, body))
	if err != nil || a.Err() != nil {
		p.t.Fatalf("%s: %v, %v", op, err, a.Err())
	}
	return a
}

func (p *testMember) do(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *testMember) look() ledger.Picture {
	p.t.Helper()
	seen, err := ledger.Look(p.store)
	p.do(err)
	return seen
}

// upgradeID is the ID of the test's upgrade.
const upgradeID = "data"

// newTestMember returns a member with a staged upgrade that has these migrations.
func newTestMember(t *testing.T, migrations ...model.Migration) *testMember {
	t.Helper()
	return newMemberWith(t, []byte("no package"), migrations...)
}

func newMemberWith(t *testing.T, archive []byte, migrations ...model.Migration) *testMember {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	p := &testMember{t: t, store: s}
	kept := nodetest.Keep(t, s, archive)
	a := model.Archive{Digest: kept.Digest, Size: kept.Size,
		Version: "1.1.0", Images: map[string]string{platform(): "sha256:new"}, Migrations: migrations}
	p.done(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	p.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: upgradeID, Archive: a}})
	p.done(fsm.OpStageCommit, fsm.StageCommit{ID: upgradeID, Upgrade: model.Upgrade{ID: upgradeID, Archive: a, From: "1.0.0", Phase: model.PhaseStaged}})
	return p
}

func platform() string { return runtime.GOOS + "/" + runtime.GOARCH }

// finished returns a member whose upgrade and migrations have finished, and its Runner. scripts holds each
// migration's shell script, by name.
func finished(t *testing.T, scripts map[string]string) (*testMember, *Runner) {
	t.Helper()
	dir, extra := t.TempDir(), "migrations:\n"
	var all []model.Migration
	names := []string{}
	for name, script := range scripts {
		names = append(names, name)
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		sum := sha256.Sum256([]byte("#!/bin/sh\n" + scripts[name]))
		all = append(all, model.Migration{Name: name, Phase: model.Migrate, Images: map[string]string{platform(): "sha256:" + hex.EncodeToString(sum[:])}})
		extra += "  - {name: " + name + ", phase: migrate}\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "theseusd"), []byte(release.StampText("theseusd", "1.1.0")), 0o755); err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	bins := map[string]string{platform(): dir}
	if err := staging.Build(&archive, staging.Recipe{Version: "1.1.0", Bins: bins, Extra: []byte(extra), Migrations: bins}); err != nil {
		t.Fatal(err)
	}
	p := newMemberWith(t, archive.Bytes(), all...)

	self := model.Member{ID: "n1", Name: "n1", Version: "1.1.0", Image: "sha256:new", Platform: platform()}
	p.done(fsm.OpMemberReport, fsm.MemberReport{Member: self})
	p.done(fsm.OpRunStart, fsm.UpgradeStart{ID: upgradeID, Members: []model.Progress{{ID: "n1", Step: model.StepDone, From: "1.0.0"}}})
	p.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: upgradeID, From: model.PhaseChecking, To: model.PhaseFinished})
	for _, name := range names {
		a := p.done(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: upgradeID, Action: name})
		id := fsm.MigrationJob(name, a.Index)
		p.done(fsm.OpJobTake, fsm.JobTake{ID: id, Runner: "n1", Boot: "b"})
		p.done(fsm.OpJobEnd, fsm.JobEnd{ID: id, Epoch: 1, To: model.JobDone})
	}
	return p, &Runner{Node: &node.Node{Self: self, Records: p.store, Cluster: p, DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler),
		Loop: nodetest.BusyLoop(func(d time.Duration) { p.busy += d }), Store: p.store, Limits: archivefile.DefaultLimits()}}
}
