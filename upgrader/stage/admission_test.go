package stage

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

func admissionPlatform() string { return runtime.GOOS + "/" + runtime.GOARCH }

// spacious is a set of members that have enough disk space for any package.
type spacious struct{}

func (spacious) CanTake(context.Context, ledger.Picture, model.Archive) error { return nil }

const everyPhase = `migrations:
  - {name: tidy, phase: task}
  - {name: drop, phase: contract}
  - {name: move, phase: migrate, memory: 256MiB}
  - {name: widen, phase: expand}
`

// admissionBuildPackage builds a package of 1.1.5 with extra manifest fields and a program for each possible
// migration.
func admissionBuildPackage(t *testing.T, extra string) []byte {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"theseusd", "widen", "move", "drop", "tidy"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("program of "+name+release.StampText(name, "1.1.5")), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	r := staging.Recipe{Version: "1.1.5", Bins: map[string]string{admissionPlatform(): dir}, Extra: []byte(extra)}
	if strings.Contains(extra, "migrations:") {
		r.Migrations = r.Bins
	}
	var archive bytes.Buffer
	if err := staging.Build(&archive, r); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

// admit submits a package to a cluster at this version, made of one member plus others.
func admit(t *testing.T, version string, archive []byte, others ...model.Member) (model.Archive, error) {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	commands := []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: version, Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1", Version: version, Platform: admissionPlatform()}}),
	}
	for _, m := range others {
		commands = append(commands, fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: m}))
	}
	for i, c := range commands {
		if a := s.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Data: c.Encode()}})[0]; a.Err() != nil {
			t.Fatalf("%s: %v", c.Op, a.Err())
		}
	}
	spool, err := s.Uploads().Spool()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		spool.Drop()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	if _, err := spool.Write(archive); err != nil {
		t.Fatal(err)
	}
	digest, size, err := spool.Finish()
	if err != nil {
		t.Fatal(err)
	}
	control := &Admission{Node: &node.Node{Records: s, Limits: archivefile.DefaultLimits()}, Members: spacious{},
		Keys: &Keys{Node: &node.Node{Records: s}, Own: staging.Trust{AllowUnsigned: true}}}
	a, err := control.Identify(t.Context(), spool, model.Archive{Digest: digest, Size: size})
	if err != nil {
		return a, err
	}
	return control.Admit(t.Context(), a, nil)
}

// Within a release line the tasks run, and the migrations that the data lacks. An older package is admitted only for those.
func TestAdmit_MigrationsByReleaseLine(t *testing.T) {
	const all = "widen move drop tidy"
	archive := admissionBuildPackage(t, everyPhase+"requires:\n  migrations: {widen: 1.1.0, move: 1.1.0, drop: 1.1.3}\n")
	if _, err := admit(t, "1.2.0", archive); err == nil || !strings.Contains(err.Error(), "is a downgrade") {
		t.Errorf("data that began later: %v", err)
	}
	for version, want := range map[string]string{
		"1.0.0": all, "1.0.9": all, "1.1.0": "drop tidy", "1.1.4": "tidy", "1.1.5-rc.1": "tidy",
	} {
		a, err := admit(t, version, archive)
		if err != nil {
			t.Errorf("from %s: %v", version, err)
		}
		var names []string
		for _, m := range a.Migrations {
			names = append(names, m.Name)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("from %s: %q, want %q", version, got, want)
		}
	}
}

func TestAdmit_MigratesIfReleaseLineSkipped(t *testing.T) {
	a, err := admit(t, "0.6.0", admissionBuildPackage(t, "reachable: {skips: [0.6]}\n"+everyPhase))
	if err != nil || len(a.Migrations) != 4 || a.Rules == nil {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestAdmit_RecordsMigrations(t *testing.T) {
	archive := admissionBuildPackage(t, everyPhase)
	a, err := admit(t, "1.0.0", archive)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := staging.Open(bytes.NewReader(archive), a.Size, archivefile.DefaultLimits())
	if err != nil {
		t.Fatal(err)
	}
	facts, err := pkg.Verify(t.Context(), staging.Trust{AllowUnsigned: true})
	if diff := cmp.Diff(facts.Migrations, a.Migrations); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	if m := a.Migration("move"); m == nil || m.Images[admissionPlatform()] == "" || m.Memory != 256<<20 {
		t.Errorf("move: %+v", m)
	}
}
