package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// fleet is an in-memory cluster, with no network.
type fleet struct {
	t       *testing.T
	mu      sync.Mutex // guards index
	index   uint64
	members map[string]*fakeNode
	unable  map[string]string // by ID, as reported by the members
}

// fakeNode is one member's Cluster in a fleet.
type fakeNode struct {
	nodetest.NoCluster
	fleet   *fleet
	up      *Upgrader
	down    bool
	noIndex error // returned by ReadIndex
	answers map[string]func(context.Context, json.RawMessage) (any, error)
}

func (s *fakeNode) Unable() map[string]string { return s.fleet.unable }
func (s *fakeNode) NoLeader() string          { return "" }
func (s *fakeNode) Leading() bool             { return s.up.Self.ID == s.fleet.ids()[0] }

func (s *fakeNode) Handle(path string, answer func(context.Context, json.RawMessage) (any, error)) {
	s.answers[path] = answer
}

func (s *fakeNode) HandleStream(string, func(context.Context, json.RawMessage) (io.ReadCloser, int64, error)) {
}

func (s *fakeNode) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	return s.fleet.apply(c), nil
}

func (s *fakeNode) Ping(_ context.Context, member string) error {
	if s.fleet.members[member].down {
		return errors.New("connection refused")
	}
	return nil
}

func (s *fakeNode) Call(ctx context.Context, member, path string, in, out any) error {
	to := s.fleet.members[member]
	if to.down {
		return errors.New("connection refused")
	}
	question, err := json.Marshal(in)
	if err != nil {
		return err
	}
	answer, err := to.answers[path](ctx, question)
	if err != nil || out == nil {
		return err
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, out)
}

func (c *fleet) apply(command fsm.Command) (a fsm.Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	for _, id := range c.ids() {
		c.log(id, command)
		a = c.members[id].up.Store.Apply([]store.Entry{{Index: c.index, Term: 1, Data: command.Encode()}})[0]
	}
	return a
}

// log puts a command into a member's log, as Raft would.
func (c *fleet) log(id string, command fsm.Command) {
	l := &raft.Log{Index: c.index, Term: 1, Type: raft.LogCommand, Data: command.Encode()}
	if err := c.members[id].up.Store.Log().StoreLog(l); err != nil {
		c.t.Error(err)
	}
}

func (c *fleet) ids() (ids []string) {
	for id := range c.members {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

const stagedID = "u"

// newFleet returns a fleet with a staged upgrade. kept is the path of each member's previous binary: the one
// that it ran when the package was staged.
func newFleet(t *testing.T, kept string, ids ...string) *fleet {
	t.Helper()
	c := &fleet{t: t, members: map[string]*fakeNode{}}
	for _, id := range ids {
		c.members[id] = c.addMember(id, kept)
	}
	archive := model.Archive{Digest: "ab", Version: "1.1.0", Images: map[string]string{platform(): "sha256:new"}}
	plan := []model.Progress{}
	c.done(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for _, id := range ids {
		m := c.members[id].up.Self
		c.done(fsm.OpMemberReport, fsm.MemberReport{Member: m})
		plan = append(plan, model.Progress{ID: id, Step: model.StepWaiting, From: "1.0.0", Image: imageAt(t, kept)})
	}
	c.done(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "p"}})
	c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: stagedID, Archive: archive}})
	c.done(fsm.OpStageCommit, fsm.StageCommit{ID: stagedID, Upgrade: model.Upgrade{
		ID: stagedID, Archive: archive, From: "1.0.0", Phase: model.PhaseStaged, Members: plan}})
	return c
}

func platform() string { return runtime.GOOS + "/" + runtime.GOARCH }

func imageAt(t *testing.T, path string) string {
	t.Helper()
	if path == "" {
		return "sha256:old"
	}
	image, err := binary.ImageOf(path)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func (c *fleet) addMember(id, kept string) *fakeNode {
	c.t.Helper()
	dir := c.t.TempDir()
	data := filepath.Join(dir, "data")
	s, err := store.Open(data, store.Options{})
	if err != nil {
		c.t.Fatal(err)
	}
	node := &fakeNode{fleet: c, answers: map[string]func(context.Context, json.RawMessage) (any, error){}}
	c.t.Cleanup(func() {
		if err := node.up.Store.Close(); err != nil {
			c.t.Error(err)
		}
	})
	own := &binary.Own{Path: filepath.Join(dir, "theseusd"), Image: "sha256:new"}
	if kept != "" {
		if err := os.Link(kept, own.Previous()); err != nil {
			c.t.Fatal(err)
		}
	}
	node.up = New(Config{Store: s, Process: idleProcess{}, Cluster: node, Own: own, DataDir: data, Limits: archivefile.DefaultLimits(), Log: slog.New(slog.DiscardHandler),
		Self: model.Member{ID: id, Name: "name-of-" + id, Version: "1.1.0", Image: "sha256:new", Platform: platform()},
		Launch: binary.Invocation{Argv: []string{"theseusd", "--data-dir", data, "--listen", "127.0.0.1:0",
			"--raft-listen", "127.0.0.1:0", "--advertise", "127.0.0.1"}}})
	return node
}

func (c *fleet) done(op fsm.Op, body any) {
	c.t.Helper()
	if err := c.apply(fsm.New(op, body)).Err(); err != nil {
		c.t.Fatalf("%s: %v", op, err)
	}
}

// keepCopy has a member update its copy of the records, as its loop does.
func (c *fleet) keepCopy(id string) {
	c.t.Helper()
	u := c.members[id].up
	if err := u.Daemon.Candidate.KeepCopy(c.t.Context(), c.look(id)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *fleet) look(id string) ledger.Picture {
	c.t.Helper()
	p, err := c.members[id].up.Look()
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

// daemon builds theseusd 1.0.0 with a fault, if one is named.
func daemon(t *testing.T, dir, fault string) string {
	t.Helper()
	path, tags := filepath.Join(dir, "theseusd-"+fault), ""
	flags := "-s -w -X main.versionStamp=" + release.StampText("theseusd", "1.0.0")
	if fault != "" {
		tags, flags = "fault", flags+" -X github.com/theseusd/theseus/internal/testrig/fault.kind="+fault
	}
	cmd := exec.Command("go", "build", "-tags", tags, "-ldflags", flags, "-o", path, "../cmd/theseusd")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build theseusd %s: %v: %s", fault, err, out)
	}
	return path
}

func set(value string) fsm.ParamSet { return fsm.ParamSet{Profile: "p", Key: "k", Value: value} }

func TestCanary_RollbackTest(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	dir := t.TempDir()
	good := daemon(t, dir, "")
	for _, one := range []struct {
		name, kept, want, events string
		before                   func(*fleet)
	}{
		{"replay matches", good, "", "is proven, commands replayed: 2", nil},
		{"previous binary missing", good, "was not kept", "", func(c *fleet) { c.do(os.Remove(c.members["n1"].up.Daemon.Own.Previous())) }},
		{"previous binary replaced", good, "expected sha256:", "", func(c *fleet) {
			path := c.members["n1"].up.Daemon.Own.Previous()
			c.do(errors.Join(os.Remove(path), os.WriteFile(path, []byte("another"), 0o755)))
		}},
		{"no copy was kept", good, "", "is not proven, commands replayed: 0 (no copy was kept", func(c *fleet) { c.do(os.Remove(c.copyOf("n1"))) }},
		{"log truncated repeatedly", good, "", "is proven, commands replayed: 302", func(c *fleet) {
			for i := range 300 {
				c.done(fsm.OpParamSet, set(fmt.Sprint(i)))
				if i%64 == 0 {
					c.do(c.members["n1"].up.Store.Log().DeleteRange(0, c.index))
				}
			}
		}},
		{"log retention exceeded", good, "", "is not proven, commands replayed: 0 (more than 16 MiB of commands were applied", func(c *fleet) {
			c.do(c.members["n1"].up.Store.Log().Retain(100))
			c.done(fsm.OpParamSet, set("3"))
			c.do(c.members["n1"].up.Store.Log().DeleteRange(0, c.index))
		}},
		{"log replaced by a snapshot", good, "", "is not proven, commands replayed: 0 (commands after", func(c *fleet) {
			c.do(errors.Join(c.members["n1"].up.Store.Log().Release(), c.members["n1"].up.Store.Log().DeleteRange(0, c.index-1)))
		}},
		{"version mismatch", good, "the executable reports version 1.0.0, not 0.9.0", "", func(c *fleet) {
			c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: []model.Progress{{ID: "n1", From: "0.9.0", Image: imageAt(t, good)}}})
		}},
		{"records unreadable", daemon(t, dir, "badstate"), "cannot read members", "", nil},
		{"replay differs", daemon(t, dir, "badreplay"), "produces different records from 1.1.0 for the commands at index", "", nil},
	} {
		t.Run(one.name, func(t *testing.T) {
			c := newFleet(t, one.kept, "n1", "n2")
			c.keepCopy("n1")
			c.done(fsm.OpParamSet, set("1"))
			c.done(fsm.OpParamSet, set("2"))
			if one.before != nil {
				one.before(c)
			}
			leader := c.members["n2"].up
			found, got, err := leader.Daemon.Canary.Rollback(t.Context(), "n1", c.look("n2").Default())
			if err != nil {
				t.Fatal(err)
			}
			text := strings.Join(found, "\n")
			if (len(found) == 0) != (one.want == "") || !strings.Contains(text, one.want) {
				t.Errorf("found %q", found)
			}
			if !strings.Contains(got, one.events) {
				t.Errorf("summary %q", got)
			}
			left, err := filepath.Glob(filepath.Join(c.members["n1"].up.DataDir, "self-check-*"))
			if err != nil || len(left) > 0 {
				t.Errorf("left behind: %q, %v", left, err)
			}
		})
	}
}

func (c *fleet) do(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestCanary_RollbackTestErrors(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	c.members["n1"].down = true
	if found, _, err := c.members["n2"].up.Daemon.Canary.Rollback(t.Context(), "n1", c.look("n2").Default()); err == nil {
		t.Errorf("found %q", found)
	}
	if _, _, err := c.members["n2"].up.Daemon.Canary.Rollback(t.Context(), "n2", &model.Upgrade{ID: "another"}); model.KindOf(err) != model.Conflict {
		t.Errorf("asked for another upgrade: %v", err)
	}
}

func TestCompareRecords_ListsDivergedMembers(t *testing.T) {
	c := newFleet(t, "", "n1", "n2", "n3")
	leader := c.members["n1"].up
	compare := func() ([]string, error) {
		return leader.comparer.Apart(t.Context(), c.look("n1"), c.look("n1").Default())
	}
	if found, err := compare(); err != nil || len(found) > 0 {
		t.Errorf("equal records: found %q, %v", found, err)
	}
	c.diverge("n3")
	found, err := compare()
	if err != nil || len(found) != 1 || !strings.Contains(found[0], "on name-of-n1 (1.1.0), name-of-n2 (1.1.0)") ||
		!strings.Contains(found[0], "on name-of-n3 (1.1.0)") {
		t.Errorf("diverged records: found %q, %v", found, err)
	}
	c.members["n2"].down = true
	if found, err := compare(); err == nil || !strings.Contains(err.Error(), "name-of-n2") {
		t.Errorf("one does not answer: found %q, %v", found, err)
	}
	p := c.look("n1")
	p.Default().Member("n2").Step, p.Default().Member("n3").Step = model.StepExcluded, model.StepExcluded
	if found, err := leader.comparer.Apart(t.Context(), p, p.Default()); err != nil || len(found) > 0 {
		t.Errorf("only one takes part: found %q, %v", found, err)
	}
}

// diverge applies a command on only one member.
func (c *fleet) diverge(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	nothing := fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"})
	for _, one := range c.ids() {
		command := nothing
		if one == id {
			command = fsm.New(fsm.OpParamSet, set("mine"))
		}
		c.log(one, command)
		c.members[one].up.Store.Apply([]store.Entry{{Index: c.index, Term: 1, Data: command.Encode()}})
	}
}

// copyOf returns the path of a member's copy of the records as of the staging.
func (c *fleet) copyOf(id string) string {
	return filepath.Join(c.members[id].up.DataDir, "staged-"+stagedID+".db")
}

func indexOf(path string) (index uint64, err error) {
	c, err := replay.Open(path)
	if err != nil {
		return 0, err
	}
	index, err = c.Index()
	return index, errors.Join(err, c.Close())
}

func TestKeepCopy_Lifecycle(t *testing.T) {
	c := newFleet(t, "", "n1")
	u := c.members["n1"].up
	stale := filepath.Join(u.DataDir, "staged-before.db")
	c.do(errors.Join(os.WriteFile(stale, nil, 0o600), os.WriteFile(filepath.Join(u.DataDir, ".staged-u.db.tmp"), nil, 0o600)))
	c.keepCopy("n1")
	c.wantCopies("n1", "staged-u.db")
	at, err := indexOf(c.copyOf("n1"))
	if err != nil || at != c.index {
		t.Errorf("the copy is as of %d, %v, not %d", at, err, c.index)
	}
	c.done(fsm.OpParamSet, set("1"))
	u.Daemon.Candidate.Trials = &self.TrialRunner{Node: u.Node, Argv: u.Daemon.Trials.Argv, Tried: u.Daemon.Trials.Tried} // as after a restart
	c.keepCopy("n1")
	if again, err := indexOf(c.copyOf("n1")); err != nil || again != at {
		t.Errorf("it was copied again, as of %d, %v", again, err)
	}
	if n := u.Store.Log().Retained(); n != 1 {
		t.Errorf("%d entries of the log are retained, not 1", n)
	}
	completed := c.look("n1")
	completed.Default().Completed = true
	for _, over := range []func() ledger.Picture{func() ledger.Picture { return completed }, func() ledger.Picture {
		c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
		return c.look("n1")
	}} {
		u.Daemon.Candidate.Trials = &self.TrialRunner{Node: u.Node, Argv: u.Daemon.Trials.Argv, Tried: u.Daemon.Trials.Tried}
		c.keepCopy("n1")
		c.do(u.Daemon.Candidate.KeepCopy(t.Context(), over()))
		c.wantCopies("n1")
		if n := u.Store.Log().Retained(); n != 0 {
			t.Errorf("%d entries of the log are retained after the end", n)
		}
	}
}

func TestKeepCopy_SkippedAfterUpgradeStarts(t *testing.T) {
	c := newFleet(t, "", "n1")
	p := c.look("n1")
	p.Default().Phase = model.PhaseRolling
	c.do(c.members["n1"].up.Daemon.Candidate.KeepCopy(t.Context(), p))
	c.wantCopies("n1")
}

func (c *fleet) wantCopies(id string, want ...string) {
	c.t.Helper()
	entries, err := os.ReadDir(c.members[id].up.DataDir)
	c.do(err)
	got := []string{}
	for _, e := range entries {
		if strings.Contains(e.Name(), "staged") {
			got = append(got, e.Name())
		}
	}
	if diff := cmp.Diff(append([]string{}, want...), got); diff != "" {
		c.t.Errorf("copies: %s", diff)
	}
}

func TestCheck_ReportsEveryMember(t *testing.T) {
	c := newFleet(t, "", "n1", "n2", "n3")
	c.members["n2"].down = true
	before := c.index
	r, err := c.members["n1"].up.Checker.Report(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if r.OK || r.Version != "1.1.0" || r.Archive != "sha256:ab" || len(r.Members) != 3 || c.index != before+1 { // the comparison writes one mark
		t.Errorf("the report is %+v, the log at %d", r, c.index)
	}
	for _, m := range r.Members {
		down := m.Name == "name-of-n2"
		if down != (len(m.Findings) == 1) || down == (m.Note == "it runs this version already") {
			t.Errorf("%+v", m)
		}
	}
}

// idleProcess is a daemon without warnings, and with good settings.
type idleProcess struct{ Process }

func (idleProcess) Issues() []string       { return nil }
func (idleProcess) NextStart() []string    { return nil }
func (idleProcess) PendingEdits() []string { return nil }
