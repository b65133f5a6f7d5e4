package replay

import (
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Two versions apply the same commands during an upgrade, and their records are compared.
// The file has the digest at each protocol level. If one changes while the scenario does
// not, clusters at that level can no longer be upgraded to this build.
func TestScenario_DigestOfEachLevel(t *testing.T) {
	var now string
	for level := fsm.FirstLevel; level <= fsm.Level; level++ {
		c, table := newCopy(t), fsm.NewTable()
		err := c.db.Update(func(tx *bolt.Tx) error {
			for i, e := range Scenario(model.Cluster{Version: scenarioOld, Level: level}).entries {
				command := commandOf(t, e.Data)
				command.ID, command.At = fmt.Sprint(i), "2026-01-01T00:00:00Z"
				if _, err := table.Apply(tx, e.Index, command.Encode()); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		now += fmt.Sprintln(level, digestOf(t, c))
	}
	released, err := os.ReadFile("testdata/scenario.txt")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(released), now); diff != "" {
		t.Errorf("%s\nThis build has:\n%s", diff, now)
	}
}

// The scenario stands for what members propose, so the leader must allow it at each level.
func TestScenario_PassesTheGate(t *testing.T) {
	table := fsm.NewTable()
	for level := fsm.FirstLevel; level <= fsm.Level; level++ {
		cluster := model.Cluster{Version: scenarioOld, Level: level}
		for _, e := range Scenario(cluster).entries {
			if err := table.Gate(e.Data, cluster); err != nil {
				t.Errorf("level %d: %v", level, err)
			}
		}
	}
}
