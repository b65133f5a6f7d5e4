package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// backupOn returns the path of a backup on a member.
func (c *testCluster) backupOn(id, name string) string {
	return c.members[id].keeper.files.path(name)
}

func TestBackup_SurvivesLostCopy(t *testing.T) {
	for lost, damage := range map[string]func(string) error{
		"damaged": func(path string) error { return os.WriteFile(path, []byte("garbage"), 0o600) },
		"gone":    os.Remove,
	} {
		c := newTestCluster(t, "n1", "n2", "n3")
		b, err := c.members["n2"].keeper.Make(t.Context(), "", "admin")
		if err != nil || strings.Join(b.Copies, " ") != "name-of-n2 name-of-n3" || b.Alone != "" {
			t.Fatalf("made %+v: %v", b, err)
		}
		whole, err := os.ReadFile(c.backupOn("n2", b.Name))
		c.do(err)
		list, err := c.members["n1"].keeper.List(t.Context())
		if err != nil || len(list.Backups) != 1 || strings.Join(list.Backups[0].Copies, " ") != "name-of-n2 name-of-n3" {
			t.Errorf("listed %+v: %v", list, err)
		}
		c.do(damage(c.backupOn("n2", b.Name)))
		for _, through := range c.ids() {
			body, _, err := c.members[through].keeper.Open(t.Context(), b.Name)
			if err != nil {
				t.Errorf("%s on n2, through %s: %v", lost, through, err)
				continue
			}
			got, err := io.ReadAll(body)
			c.do(err)
			c.do(body.Close())
			if !bytes.Equal(got, whole) {
				t.Errorf("%s on n2, through %s it is another file", lost, through)
			}
		}
		c.do(c.members["n1"].keeper.Drop(t.Context(), b.Name))
		if _, _, err := c.members["n1"].keeper.Open(t.Context(), b.Name); model.KindOf(err) != model.NotFound {
			t.Errorf("Open after Drop: %v", err)
		}
	}
}

// After the clock is set back, the newest backup looks like the oldest. It must not be pruned.
func TestPrune_ClockSetBack(t *testing.T) {
	c := newTestCluster(t, "n1", "n2")
	for _, id := range c.ids() {
		c.do(os.MkdirAll(c.backupOn(id, ""), 0o700))
		for i := range automaticKept {
			c.do(os.WriteFile(c.backupOn(id, fmt.Sprintf("%s2999010%dT000000Z%s", automatic, i, suffix)), nil, 0o600))
		}
	}
	b, err := c.members["n1"].keeper.make(t.Context(), automatic, "", "theseus")
	if err != nil || len(b.Copies) != 2 {
		t.Errorf("made %+v: %v", b, err)
	}
	for _, id := range c.ids() {
		if _, err := os.Stat(c.backupOn(id, b.Name)); err != nil {
			t.Errorf("on %s: %v", id, err)
		}
	}
}

// Excluded members may hang and use up the copy's whole timeout. The backup must still be recorded.
func TestUpgradeBackup_RecordedDespiteHungMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8")
		for _, m := range c.members {
			m.hangs = true
		}
		c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u"}})
		c.done(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Phase: model.PhaseStaged}})
		c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u"})
		k := c.members["n1"].keeper
		look := func() *model.Upgrade {
			p, err := k.Look()
			c.do(err)
			return p.Default()
		}
		if err := k.MakeFor(t.Context(), look()); err != nil || look().Backup == "" {
			t.Errorf("the run has the backup %q: %v", look().Backup, err)
		}
	})
}

// The leader is cut off while another member fetches the leader's backup. That member becomes leader and
// makes a backup of its own.
func TestWrite_DuringHungFetch(t *testing.T) {
	c := newTestCluster(t, "n1", "n2")
	body, in := io.Pipe()
	c.members["n1"].streams[pathFile] = func(context.Context, json.RawMessage) (io.ReadCloser, int64, error) { return body, 1, nil }
	fetched, made := make(chan error), make(chan error)
	go func() {
		fetched <- c.members["n2"].keeper.keep(t.Context(), keepRequest{Name: automatic + "1" + suffix, Member: "n1"})
	}()
	_, err := in.Write([]byte("{")) // returns once the fetch is in progress
	c.do(err)
	go func() {
		_, err := c.members["n2"].keeper.write(manual, "", "admin")
		made <- err
	}()
	select {
	case err := <-made:
		c.do(err)
	case <-time.After(5 * time.Minute):
		t.Error("the write is blocked by the fetch")
		defer func() { <-made }()
	}
	c.do(in.Close())
	if <-fetched == nil {
		t.Error("half a backup is kept")
	}
}

func TestMakeBackup_SucceedsWithOtherMembersDown(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.members["n2"].down = true
	b, err := c.members["n1"].keeper.Make(t.Context(), "", "admin")
	if err != nil || strings.Join(b.Copies, " ") != "name-of-n1 name-of-n3" {
		t.Errorf("with n2 down, made %+v: %v", b, err)
	}
	c.members["n3"].down = true
	b, err = c.members["n1"].keeper.Make(t.Context(), "", "admin")
	if err != nil || len(b.Copies) != 1 || !strings.Contains(locationText(b), "on name-of-n1 alone: no other member keeps a copy (name-of-n2: ") {
		t.Errorf("with both down, made %+v: %v", b, err)
	}
	c.members["n3"].down = false
	if err := c.members["n1"].keeper.Drop(t.Context(), b.Name); model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), "name-of-n2") {
		t.Errorf("removed with n2 down: %v", err)
	}
	alone := newTestCluster(t, "n1")
	if b, err := alone.members["n1"].keeper.Make(t.Context(), "", "admin"); err != nil || b.Alone != "" || locationText(b) != ", on name-of-n1" {
		t.Errorf("where there is one member, made %+v: %v", b, err)
	}
}

func TestKeep_WrongDigest(t *testing.T) {
	c := newTestCluster(t, "n1", "n2")
	b, err := c.members["n1"].keeper.Make(t.Context(), "", "admin")
	c.do(err)
	c.do(os.Remove(c.backupOn("n2", b.Name)))
	err = c.members["n2"].keeper.keep(t.Context(), keepRequest{Name: b.Name, Member: "n1", SHA256: strings.Repeat("0", 64)})
	if _, gone := os.Stat(c.backupOn("n2", b.Name)); err == nil || gone == nil {
		t.Errorf("a copy with the wrong digest was stored: %v", err)
	}
}

func TestList_UnreadableDirectory(t *testing.T) {
	c := newTestCluster(t, "n1", "n2", "n3")
	c.members["n3"].down = true
	block := func(id string) { c.do(os.WriteFile(filepath.Clean(c.backupOn(id, "")), nil, 0o600)) } // a file in place of the directory stops even root, unlike a file mode
	block("n2")
	list, err := c.members["n1"].keeper.List(t.Context())
	if err != nil || len(list.Silent) != 2 || len(list.Errors) != 1 || !strings.Contains(list.Errors["name-of-n2"], "not a directory") {
		t.Errorf("listed %+v: %v", list, err)
	}
	block("n1")
	_, err = c.members["n1"].keeper.List(t.Context())
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "not a directory") || !strings.Contains(err.Error(), "name-of-n3: did not answer") {
		t.Errorf("with no member that can list: %v", err)
	}
}
