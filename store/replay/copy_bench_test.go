package replay

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// BenchmarkCopy measures a trial run's work on 100,000 profiles.
func BenchmarkCopy(b *testing.B) {
	c := copyWithProfiles(b, 100_000)
	for _, part := range []struct {
		name string
		do   func() error
	}{
		{"check", c.Check},
		{"digest", func() error { _, err := c.Digest(); return err }},
		{"try", c.Try},
	} {
		b.Run(part.name, func(b *testing.B) {
			b.ReportAllocs()
			began := cpu(b)
			for range b.N {
				if err := part.do(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64((cpu(b)-began).Milliseconds())/float64(b.N), "cpu-ms/op") // CPU time is less affected by other load
		})
	}
}

func cpu(b *testing.B) time.Duration {
	var use syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &use); err != nil {
		b.Fatal(err)
	}
	return time.Duration(use.Utime.Nano() + use.Stime.Nano())
}

// copyWithProfiles returns a copy with the given number of profiles.
func copyWithProfiles(tb testing.TB, profiles int) *Copy {
	tb.Helper()
	c, err := New(filepath.Join(tb.TempDir(), "records.db"))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := c.Close(); err != nil {
			tb.Error(err)
		}
	})
	begin := fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	if err := c.applySome(fsm.NewTable(), []fileEntry{{Index: 1, Data: begin.Encode()}}); err != nil {
		tb.Fatal(err)
	}
	err = c.db.Update(func(tx *bolt.Tx) error {
		for i := range profiles {
			p := model.Profile{Name: fmt.Sprintf("machine-%06d", i), Params: map[string]any{"address": "10.1.2.3", "rack": i, "disks": []string{"sda", "sdb"}}}
			p.Fill()
			raw, err := json.Marshal(p)
			if err != nil {
				return err
			}
			if err := tx.Bucket([]byte("profiles")).Put([]byte(p.Name), raw); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		tb.Fatal(err)
	}
	return c
}
