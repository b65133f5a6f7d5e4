package self

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// TestMain makes the test binary also act as the binary under trial. The daemon's last argument selects its
// fault.
func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != "self-check" {
		os.Exit(m.Run())
	}
	if err := reportAll(os.Args[2:], os.Args[len(os.Args)-1]); err != nil {
		panic(err)
	}
}

// reportAll runs the requested self-checks.
func reportAll(args []string, fault string) error {
	var files []map[string]string
	for i, arg := range args {
		switch arg {
		case "--records":
			files = append(files, map[string]string{arg: args[i+1]})
		case "--commands":
			files[len(files)-1][arg] = args[i+1]
		}
	}
	if fault == "skipping" {
		files = files[len(files)-1:]
	}
	for _, one := range files {
		r, err := trialReport(one, fault)
		if err == nil {
			err = json.NewEncoder(os.Stdout).Encode(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// trialReport runs a self-check of these files.
func trialReport(files map[string]string, fault string) (r binary.SelfCheckReport, err error) {
	r = binary.SelfCheckReport{V: binary.SelfCheckVersion, Version: "1.1.0", Image: "sha256:new", Platform: platform()}
	if r.Capabilities, err = binary.EffectiveCapabilities(); err != nil {
		return r, err
	}
	c, err := replay.Open(files["--records"])
	if err != nil {
		return r, err
	}
	if r.Digest, err = c.Digest(); err == nil && files["--commands"] != "" {
		var commands *replay.Commands
		if commands, err = replay.ReadCommands(files["--commands"]); err == nil {
			var done replay.Replayed
			done, err = c.Replay(commands)
			r.Replayed, r.Digest, r.Tried, r.Steps = done.Count, done.Digest, done.Tried, done.Steps
		}
	}
	switch {
	case fault == "version":
		r.Version = "1.2.0"
	case fault == "platform":
		r.Platform = "plan9/mips"
	case fault == "reading" && files["--commands"] == "", fault == "replaying" && r.Replayed > 0 && r.Steps == nil:
		r.Digest = "another"
	case fault == "samples":
		r.Tried = "another"
	case fault == "scenario" && r.Steps != nil:
		r.Steps[1] = "another"
	case fault == "finding":
		r.Findings = []string{"a finding of its own"}
	}
	return r, errors.Join(err, c.Close())
}

func platform() string { return runtime.GOOS + "/" + runtime.GOARCH }

// member is a TrialRunner with a store and a log.
type member struct {
	*TrialRunner
	t     *testing.T
	store *store.Store
	index uint64
	tried int // number of reports
}

func newMember(t *testing.T, fault string) *member {
	t.Helper()
	m := &member{t: t}
	dir := t.TempDir()
	var err error
	if m.store, err = store.Open(dir, store.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.must(m.store.Close()) })
	m.TrialRunner = &TrialRunner{Node: &node.Node{Records: m.store, DataDir: dir, Self: model.Member{Version: "1.0.0", Platform: platform()}, Loop: nodetest.NoLoop{}, Log: slog.New(slog.DiscardHandler), Store: m.store},
		Argv: []string{"theseusd", fault}, Tried: func(binary.SelfCheckReport) error { m.tried++; return nil }}
	m.apply(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	return m
}

func (m *member) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) apply(op fsm.Op, body any) {
	m.t.Helper()
	m.index++
	data := fsm.New(op, body).Encode()
	m.must(m.store.Log().StoreLog(&raft.Log{Index: m.index, Term: 1, Type: raft.LogCommand, Data: data}))
	m.must(m.store.Apply([]store.Entry{{Index: m.index, Term: 1, Data: data}})[0].Err())
}

func (m *member) profile(name string) {
	m.t.Helper()
	m.apply(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: name}})
}

func TestRun_DetectsDifferences(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for fault, want := range map[string]string{
		"none":      "",
		"skipping":  "it printed 1 reports, expected 3",
		"version":   "reports version 1.2.0, not 1.1.0",
		"platform":  "is built for plan9/mips",
		"reading":   "1.1.0 reads different records from 1.0.0",
		"replaying": "produces different records from 1.0.0 for the commands at index 2 to 3",
		"samples":   "for one command of every type",
		"scenario":  "in the cluster lifecycle scenario",
		"finding":   "a finding of its own",
	} {
		t.Run(fault, func(t *testing.T) {
			m := newMember(t, fault)
			m.must(m.copy("u"))
			m.profile("one")
			m.profile("two")
			r, err := m.Run(t.Context(), Executable{Path: self, Version: "1.1.0"}, "u")
			m.must(err)
			if found := strings.Join(r.Findings, "\n"); (found == "") != (want == "") || !strings.Contains(found, want) {
				t.Errorf("found %q, not %q", found, want)
			}
			if fault == "none" && (r.Scope() != "commands replayed: 2" || m.tried != 1) {
				t.Errorf("%s, in %d processes, not 1", r.Scope(), m.tried)
			}
			if left, err := filepath.Glob(filepath.Join(m.DataDir, dirPrefix+"*")); err != nil || len(left) > 0 {
				t.Errorf("left behind: %q, %v", left, err)
			}
		})
	}
}

// The scenario starts from an empty store, so two binaries that once gave the same result need not run it
// again.
func TestRun_SkipsAgreedScenario(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(t, "none")
	for i, one := range []struct {
		upgrade, fault, image string
		found                 bool
	}{
		{"u", "scenario", "sha256:new", true}, // no agreement yet
		{"u", "none", "", false},
		{"u", "scenario", "sha256:new", false},
		{"u", "scenario", "sha256:other", true},
		{"u", "scenario", "", true},
		{"u", "samples", "sha256:new", true}, // the samples depend on the records and always run
		{"v", "scenario", "sha256:new", true},
	} {
		m.Argv = []string{"theseusd", one.fault}
		r, err := m.Run(t.Context(), Executable{Path: self, Version: "1.1.0", Image: one.image}, one.upgrade)
		m.must(err)
		if len(r.Findings) > 0 != one.found {
			t.Errorf("%d: %+v: found %q", i, one, r.Findings)
		}
	}
}

func TestRun_AgreedElsewhere(t *testing.T) {
	m := newMember(t, "none")
	self, err := os.Executable()
	m.must(err)
	for fault, found := range map[string]bool{"scenario": false, "samples": true} {
		m.Argv = []string{"theseusd", fault}
		r, err := m.Run(t.Context(), Executable{Path: self, Version: "1.1.0", Image: "sha256:new", Agreed: true}, "u")
		if err != nil || len(r.Findings) > 0 != found {
			t.Errorf("a fault in the %s: found %q, %v", fault, r.Findings, err)
		}
	}
}

func TestClean_RemovesLeftovers(t *testing.T) {
	m := newMember(t, "none")
	m.DataDir = filepath.Join(t.TempDir(), "srv[a") // must not be treated as a glob
	left := filepath.Join(m.DataDir, dirPrefix+"1")
	m.must(os.MkdirAll(filepath.Join(left, "deep"), 0o700))
	m.must(m.Clean())
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the leftover directory remains: %v", err)
	}
}

func TestKeepCopy_OnlyCurrentUpgrade(t *testing.T) {
	m := newMember(t, "none")
	for i, one := range []struct {
		upgrade string
		now     bool
		copied  bool // a copy exists afterwards
	}{{"", true, false}, {"u", true, true}, {"u", true, true}, {"v", false, false}, {"v", true, false}, {"w", true, true}, {"", false, false}} {
		m.must(m.KeepCopy(one.upgrade, one.now))
		copies, err := filepath.Glob(filepath.Join(m.DataDir, copyPrefix+"*"))
		m.must(err)
		if !one.copied && len(copies) > 0 || one.copied && (len(copies) != 1 || copies[0] != m.copyOf(one.upgrade)) {
			t.Errorf("%d: for %q there are %q", i, one.upgrade, copies)
		}
	}
}

func TestAdvance_RenewsCopyAfterLongReplay(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(t, "none")
	m.must(m.copy("u"))
	const many = fewCommands + 1
	for i := range many {
		m.profile("p" + strconv.Itoa(i))
	}
	for _, one := range []struct {
		name string
		run  preflight.TrialResult
		want int
	}{
		{"few commands", preflight.TrialResult{Replayed: fewCommands}, many + 1},
		{"failed run", preflight.TrialResult{Replayed: 100 * many, Findings: []string{"differs"}}, many + 2},
		{"long replay", preflight.TrialResult{Replayed: 100 * many}, 1},
	} {
		m.Advance("u", one.run)
		m.profile(strings.ReplaceAll(one.name, " ", "-"))
		r, err := m.Run(t.Context(), Executable{Path: self, Version: "1.1.0"}, "u")
		if err != nil || len(r.Findings) > 0 || r.Replayed != one.want {
			t.Errorf("%s: %+v, %v, want %d commands", one.name, r, err, one.want)
		}
	}
}
