package wiring_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestJournal_Damaged(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		if err := os.WriteFile(filepath.Join(w.host("n1").dir, "service-db.json"), []byte("{"), 0o600); err != nil {
			w.t.Fatal(err)
		}
		w.roll()
		w.expectRow("n1", model.StepFailed, "if it is damaged")
		w.expectStops("")
	})
}

func TestJournal_Unwritable(t *testing.T) {
	for at, want := range map[string]string{"[draining]": "drain", "[leaving]": "stop"} {
		run(t, at, 1, func(w *world) {
			w.at("n1 "+at, func() {
				if err := os.RemoveAll(w.host("n1").dir); err != nil {
					w.t.Error(err)
				}
			})
			w.roll()
			expect(w, "hosts of "+want, w.hostsOf(want), "")
		})
	}
}

// The first run leaves its journal behind, because its undrain command has not succeeded yet.
func TestJournal_LeftByEarlierRun(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		n1 := w.host("n1")
		n1.fails = map[string]int{"stop": 1, "undrain": always}
		w.roll()
		w.at("n1 start:new", func() { n1.fails["undrain"] = 0 })
		w.start()
		w.finish()
		w.expectCompleted()
		n1.expectUndrained()
	})
}

func TestJournal_RevertNeedsNoWrite(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		n1 := w.host("n1")
		w.at("n1 start:new", func() { n1.sick, n1.errs["Switch"] = true, os.ErrClosed })
		w.begin()
		w.wait(9 * time.Second)
		// A directory at the temporary file's path makes every write fail.
		if err := os.MkdirAll(filepath.Join(n1.dir, ".service-db.json.tmp", "x"), 0o700); err != nil {
			w.t.Fatal(err)
		}
		n1.errs["Switch"] = nil
		w.wait(4 * time.Second)
		w.expectImages("old")
	})
}
