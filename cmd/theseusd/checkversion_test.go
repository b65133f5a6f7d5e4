package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

func TestVersionCheck_WhichBinariesMayStart(t *testing.T) {
	for _, one := range []struct{ recorded, version, refusal string }{
		{"", "1.0.0", ""}, // not in a cluster yet
		{"1.0.0", "1.0.0", ""},
		{"1.0.0", "1.0.0+rebuilt", ""},
		{"0.0.0-dev", "0.0.0-dev", ""},
		{"1.0.0", "1.0.7", ""},
		{"1.0.0", "1.1.3", ""},
		{"1.4.0", "2.0.0", ""},
		{"1.0.0", "1.2.0", "upgrade to 1.1.x first"},
		{"1.0.0", "2.1.0", "upgrade to 2.0.x first"},
		{"1.1.0", "1.0.9", "the state is newer than this binary"},
		{"1.1.0", "1.1.0-rc.1", "the state is newer than this binary"},
		{"1.0.0", "0.0.0-dev", "restore theseusd 1.0.0 at"},
		{"0.0.0-dev", "1.4.0", ""},
	} {
		err := checkManualInstall(fsm.Recorded{Cluster: one.recorded, Level: fsm.OldestLevel}, one.version, "/bin/theseusd")
		switch {
		case one.refusal == "" && err != nil:
			t.Errorf("%s on %s is refused: %v", one.version, one.recorded, err)
		case one.refusal != "" && (err == nil || !strings.Contains(err.Error(), one.refusal) || !strings.Contains(err.Error(), "/bin/theseusd")):
			t.Errorf("%s on %s: error %v lacks %q or the path", one.version, one.recorded, err, one.refusal)
		}
	}
}

func TestVersionCheck_OldDataMaySkipReleases(t *testing.T) {
	old := fsm.Recorded{Cluster: "1.2.0", Level: fsm.OldestLevel - 1}
	for version, may := range map[string]bool{"1.8.0": true, "3.1.0": true, "1.1.0": false, "0.0.0-dev": false} {
		if err := checkManualInstall(old, version, "/bin/theseusd"); (err == nil) != may {
			t.Errorf("%s: %v", version, err)
		}
	}
}

// A member that missed an upgrade may start on its previous binary, or on one installed while catching up.
func TestVersionCheck_AllowsMemberThatMissedUpgrade(t *testing.T) {
	d := &daemon{conf: config.Config{DataDir: t.TempDir()}, own: &binary.Own{Path: filepath.Join(t.TempDir(), "theseusd")}}
	id, err := datadir.LoadIdentity(d.conf.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	if d.store, err = store.Open(d.conf.DataDir, store.Options{}); err != nil {
		t.Fatal(err)
	}
	defer d.store.Close()
	for i, c := range []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c1", Version: "7.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id.ID, Image: "sha256:before"}}),
	} {
		if a := d.store.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Data: c.Encode()}}); a[0].Err() != nil {
			t.Fatal(a[0].Err())
		}
	}
	attempt := filepath.Join(filepath.Dir(d.own.Path), ".theseusd.attempt")
	if err := os.WriteFile(attempt, []byte(`{"v":1,"new-image":"sha256:next"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for image, may := range map[string]bool{"sha256:before": true, "sha256:next": true, "sha256:other": false} {
		d.own.Image = image
		if err := d.checkBinaryVersion(t.Context()); (err == nil) != may {
			t.Errorf("%s: %v", image, err)
		}
	}
}

// Another build of the right version may still be too old to read the state.
func TestVersionCheck_RefusesLowerProtocolLevel(t *testing.T) {
	d := &daemon{conf: config.Config{DataDir: t.TempDir()}, own: &binary.Own{Path: filepath.Join(t.TempDir(), "theseusd"), Image: "sha256:other"}}
	var err error
	if d.store, err = store.Open(d.conf.DataDir, store.Options{}); err != nil {
		t.Fatal(err)
	}
	defer d.store.Close()
	for i, level := range []int{fsm.Level, fsm.Level + 1} {
		c := fsm.New(fsm.OpClusterLevel, fsm.ClusterLevel{Before: level - 1, Level: level})
		if i == 0 {
			c = fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c1", Version: version, Level: level}, Admin: model.User{Name: "admin"}})
		}
		if a := d.store.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Data: c.Encode()}}); a[0].Err() != nil {
			t.Fatal(a[0].Err())
		}
		err := d.checkBinaryVersion(t.Context())
		if refused := err != nil && strings.Contains(err.Error(), "the state is newer than this binary: the cluster is at protocol level"); refused != (level > fsm.Level) {
			t.Errorf("level %d: %v", level, err)
		}
	}
}

func TestMayJoin_Versions(t *testing.T) {
	for version, want := range map[string]string{
		"1.0.0": "", "1.0.0+rebuilt": "", "1.0.9": "", "1.1.4": "", "2.0.3": "",
		"1.2.0": "upgrade to 1.1.x first: start it with theseusd 1.0.0, and upgrade it together with the others using `theseus system upgrade`",
		"2.1.0": "upgrade to 2.0.x first: start it with theseusd 1.0.0",
		"3.0.0": "skips a major version",
	} {
		err := checkJoinerVersion("1.0.0", version)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", version, err, want)
		}
	}
}
