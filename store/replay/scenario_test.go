package replay

import (
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func newCopy(t *testing.T) *Copy {
	t.Helper()
	c, err := New(filepath.Join(t.TempDir(), "copy.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestScenario_CoversEveryCommand(t *testing.T) {
	c := newCopy(t)
	did, table := map[fsm.Op]bool{}, fsm.NewTable()
	err := c.db.Update(func(tx *bolt.Tx) error {
		for _, e := range Scenario(model.Cluster{Version: scenarioOld, Level: fsm.Level}).entries {
			a, err := table.Apply(tx, e.Index, e.Data)
			if err != nil {
				return err
			}
			command := commandOf(t, e.Data)
			if a.Code != "" {
				t.Errorf("%s at %d returned %q", command.Op, e.Index, a.Code)
			}
			did[command.Op] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range fsm.Samples(model.Cluster{Version: scenarioOld, Level: fsm.Level}) {
		if !did[command.Op] {
			t.Errorf("%s is not in the scenario", command.Op)
		}
	}
}
