package replay

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func somebody() model.Actor { return model.Actor{By: "admin", From: "192.0.2.1", Through: "n1"} }

// commandOf decodes a log entry.
func commandOf(t *testing.T, data []byte) (c fsm.Command) {
	t.Helper()
	if err := json.Unmarshal(data, &c); err != nil {
		t.Fatal(err)
	}
	return c
}

// applied passes each command through change and applies it, starting from empty records. It returns the
// digest after each command, excluding the audit trail, and the final trail.
func applied(t *testing.T, commands []fsm.Command, change func(fsm.Command) fsm.Command) (digests []string, acts []model.Act) {
	t.Helper()
	c, err := New(filepath.Join(t.TempDir(), "copy.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	table := fsm.NewTable()
	err = c.db.Update(func(tx *bolt.Tx) error {
		for i, command := range commands {
			if _, err := table.Apply(tx, uint64(i+1), change(command).Encode()); err != nil {
				return err
			}
			page, err := (fsm.NewView(tx)).Acts(0, 1000)
			if err != nil {
				return err
			}
			acts = page
			digest, err := digestWithoutActs(tx)
			if err != nil {
				return err
			}
			digests = append(digests, digest)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return digests, acts
}

// digestWithoutActs returns the digest of all records except the audit trail.
func digestWithoutActs(tx *bolt.Tx) (string, error) {
	sum := sha256.New()
	err := tx.ForEach(func(name []byte, b *bolt.Bucket) error {
		if slices.Contains([]string{"acts", "audit", "chains", "meta"}, string(name)) {
			return nil
		}
		return b.ForEach(func(k, v []byte) error {
			_, err := fmt.Fprintf(sum, "%s %q %q\n", name, k, v)
			return err
		})
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Wrapping a command in an audit entry (an act) does not change its effect.
func TestAct_SameEffectAsCommand(t *testing.T) {
	var commands []fsm.Command
	for _, e := range Scenario(model.Cluster{Version: scenarioOld, Level: fsm.Level}).entries {
		commands = append(commands, commandOf(t, e.Data))
	}
	plain, _ := applied(t, commands, func(c fsm.Command) fsm.Command { return c })
	for _, level := range []int{fsm.FirstLevel, fsm.Level} {
		given, acts := applied(t, commands, func(c fsm.Command) fsm.Command { return c.GivenBy(somebody(), level) })
		if diff := cmp.Diff(plain, given); diff != "" {
			t.Errorf("level %d: %s", level, diff)
		}
		seen := map[string]bool{}
		for i, a := range acts {
			if a.Actor != somebody() || a.What == "" || i > 0 && a.Index >= acts[i-1].Index {
				t.Errorf("level %d: %+v", level, a)
			}
			seen[a.What] = true
		}
		for _, what := range []string{"created profile drill", "set param b of profile drill", "handed in 1.1.0 (sha256:drill)", "started", "changed 2 params of 1 profiles"} {
			if !seen[what] {
				t.Errorf("level %d: the trail does not say %q", level, what)
			}
		}
	}
}
