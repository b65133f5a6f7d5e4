// Package nodetest has the parts of a node.Node that a test does not use.
package nodetest

import (
	"context"
	"encoding/json"
	"io"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/node"
)

// NoCluster completes a fake cluster that embeds it. Any method that neither has panics.
type NoCluster struct{ idle }

// idle lies one level deeper, so that the methods of a fake's other embedded fields come first.
type idle struct{ node.Cluster }

func (idle) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}
func (idle) HandleStream(string, func(context.Context, json.RawMessage) (io.ReadCloser, int64, error)) {
}
func (idle) InContact(string) bool { return false }
func (idle) Favor([]string)        {}
func (idle) Removed() bool         { return false }

// NoRecords does the same for fake records.
type NoRecords struct{ node.Records }

// NoLoop ignores all calls.
type NoLoop struct{}

func (NoLoop) Busy(time.Duration) {}
func (NoLoop) Wake()              {}

// BusyLoop passes the calls of Busy to a function.
type BusyLoop func(time.Duration)

func (l BusyLoop) Busy(d time.Duration) { l(d) }
func (BusyLoop) Wake()                  {}

// WakeLoop passes the calls of Wake to a function.
type WakeLoop func()

func (WakeLoop) Busy(time.Duration) {}
func (l WakeLoop) Wake()            { l() }

// Keep puts a package into a store, as an upload does, and returns its digest and size.
func Keep(t testing.TB, s *store.Store, content []byte) model.Archive {
	t.Helper()
	spool, err := s.Uploads().Spool()
	if err != nil {
		t.Fatal(err)
	}
	defer spool.Drop()
	if _, err := spool.Write(content); err != nil {
		t.Fatal(err)
	}
	digest, size, err := spool.Finish()
	if err == nil {
		err = spool.Keep()
	}
	if err != nil {
		t.Fatal(err)
	}
	return model.Archive{Digest: digest, Size: size}
}
