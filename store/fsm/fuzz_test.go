package fsm_test

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
)

// Every member can apply any entry that the leader accepts, and the records stay readable.
func FuzzCommand(f *testing.F) {
	cluster := model.Cluster{Version: "1.0.0", Level: fsm.Level}
	scenario := replay.Scenario(cluster)
	for i := range scenario.Count() {
		f.Add(scenario.Data(i))
	}
	table := fsm.NewTable()
	db := midScenario(f, table, scenario)
	errTried := errors.New("tried")
	f.Fuzz(func(t *testing.T, data []byte) {
		if table.Gate(data, cluster) != nil {
			return
		}
		err := db.Update(func(tx *bolt.Tx) error {
			if _, err := table.Apply(tx, 1<<40, data); err != nil {
				return err
			}
			v := fsm.NewView(tx)
			_, upgrade := v.Upgrade()
			_, profiles := v.Profiles()
			_, users := v.Users()
			if err := errors.Join(v.Check(), upgrade, profiles, users); err != nil {
				return err
			}
			return errTried
		})
		if !errors.Is(err, errTried) {
			t.Fatal(err)
		}
	})
}

// midScenario returns the records from the middle of the scenario, so that commands have something to change.
func midScenario(f *testing.F, table fsm.Table, scenario *replay.Commands) *bolt.DB {
	f.Helper()
	db, err := bolt.Open(filepath.Join(f.TempDir(), "records.db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { db.Close() })
	err = db.Update(func(tx *bolt.Tx) error {
		for _, name := range fsm.Buckets() {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		for i := range scenario.Count() / 2 {
			if _, err := table.Apply(tx, uint64(i+1), scenario.Data(i)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		f.Fatal(err)
	}
	return db
}

func FuzzChunk(f *testing.F) {
	f.Add(fsm.EncodeChunk(fsm.Chunk{Digest: [32]byte{1}, Number: 2, Payload: []byte("payload")}))
	f.Add(fsm.EncodeChunk(fsm.Chunk{}))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := fsm.DecodeChunk(data)
		if err != nil {
			return
		}
		if n := len(c.Payload); n == 0 || n > fsm.ChunkSize || !fsm.IsChunk(data) {
			t.Errorf("a payload of %d bytes", n)
		}
		if again := fsm.EncodeChunk(c); !bytes.Equal(again, data) {
			t.Errorf("%x is encoded again as %x", data, again)
		}
	})
}
