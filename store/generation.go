package store

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	currentFile = "CURRENT"
	recordsFile = "records.db"
	stateDir    = "state" // holds the generations
	archivesDir = "archives"
	tmpSuffix   = ".tmp"
)

// generation is one directory of records and their packages. A snapshot from another member arrives
// as a new generation, and CURRENT names the live one.
type generation struct {
	name     string
	dir      string
	records  *boltfile.Shared
	archives *blob.Dir
}

// liveGeneration opens the generation that CURRENT names. If fresh is true and there is none, it
// creates the first.
func liveGeneration(state string, fresh bool) (*generation, error) {
	name, err := liveName(state)
	if fresh && errors.Is(err, os.ErrNotExist) {
		name, err = firstGeneration(state)
	}
	if err != nil {
		return nil, err
	}
	if err := removeLeftovers(state, name); err != nil {
		return nil, err
	}
	return openGeneration(state, name)
}

// liveName returns the content of CURRENT.
func liveName(state string) (string, error) {
	raw, err := os.ReadFile(filepath.Join(state, currentFile))
	if err != nil {
		return "", err
	}
	name := strings.TrimSuffix(string(raw), "\n")
	if name == "" || name != filepath.Base(name) || strings.HasPrefix(name, ".") {
		return "", fmt.Errorf("read %s: %q is not a generation name", filepath.Join(state, currentFile), name)
	}
	return name, nil
}

// pointTo makes a generation the live one.
func pointTo(state, name string) error {
	return durable.Write(filepath.Join(state, currentFile), 0o600, func(w io.Writer) error {
		_, err := io.WriteString(w, name+"\n")
		return err
	})
}

func firstGeneration(state string) (string, error) {
	name := generationName(0)
	if err := makeDir(filepath.Join(state, name, archivesDir)); err != nil {
		return "", err
	}
	g, err := openGeneration(state, name)
	if err != nil {
		return "", err
	}
	if err := g.close(); err != nil {
		return "", err
	}
	if err := durable.SyncDir(state); err != nil {
		return "", err
	}
	return name, pointTo(state, name)
}

// generationName returns a unique name, since a snapshot may arrive twice for one index.
func generationName(index uint64) string { return fmt.Sprintf("g%d-%s", index, rand.Text()) }

// removeLeftovers cleans up after a crash: other generations, half-written files, and uploads that
// cannot be resumed.
func removeLeftovers(state, live string) error {
	entries, err := os.ReadDir(state)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if _, resumable := blob.PartialNamed(e.Name()); resumable || e.Name() == live || e.Name() == currentFile {
			continue
		}
		if err := os.RemoveAll(filepath.Join(state, e.Name())); err != nil {
			return fmt.Errorf("remove a leftover file or directory: %w", err)
		}
	}
	return nil
}

func openGeneration(state, name string) (*generation, error) {
	dir := filepath.Join(state, name)
	db, err := boltfile.OpenOrCreate(filepath.Join(dir, recordsFile))
	if err != nil {
		return nil, err
	}
	if err := boltfile.MakeBuckets(db, fsm.Buckets()...); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &generation{name: name, dir: dir, records: boltfile.Share(db), archives: blob.NewDir(filepath.Join(dir, archivesDir))}, nil
}

func (g *generation) close() error { return errors.Join(g.records.Close(), g.archives.Close()) }

// makeDir creates a directory durably.
func makeDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}
