package self

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// keptDir, in the data directory, has a package for each version that root's programs still lack. The store deletes its own
// at an unstage or the next run, which may come before the installation, or before root pins the key.
const keptDir = "for-root"

func (w *RootWatcher) kept(version string) string { return filepath.Join(w.DataDir, keptDir, version) }

// Keep is the chore that copies and deletes those packages. It logs a failure, which must not hold up the main loop.
func (w *RootWatcher) Keep(_ context.Context, p ledger.Picture) error {
	defer w.clusterVersion.Store(p.Cluster.Version)
	if time.Now().Before(w.keepAfter) {
		return nil
	}
	if err := w.keep(p); err != nil {
		w.Log.Warn("keep the package for the root helper", "error", err)
		w.keepAfter = time.Now().Add(firstRetry)
	}
	return nil
}

func (w *RootWatcher) keep(p ledger.Picture) error {
	files, err := os.ReadDir(filepath.Join(w.DataDir, keptDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, file := range files {
		version := file.Name()
		current := version == w.Self.Version || version == p.Cluster.Version
		if current && w.programs.look(version).wantsPackage() {
			continue
		}
		if err := os.Remove(w.kept(version)); err != nil {
			return err
		}
	}
	for _, up := range []*model.Upgrade{p.Own(), p.Release} {
		finished := up != nil && up.Phase == model.PhaseFinished && up.Archive.Images[w.Self.Platform] == w.Self.Image
		if finished && !disk.Exists(w.kept(w.Self.Version)) && w.programs.look(w.Self.Version).wantsPackage() {
			return w.copy(up.Archive)
		}
	}
	return nil
}

func (w *RootWatcher) copy(a model.Archive) error {
	pkg, err := w.Store.Archive(a.Digest)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil // the note says so
	}
	if err != nil {
		return err
	}
	file := w.kept(w.Self.Version)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	if err := disk.CheckRoom(w.DataDir, a.Size); err != nil {
		return err
	}
	return durable.Write(file, 0o600, func(to io.Writer) error {
		_, err := io.Copy(to, io.NewSectionReader(pkg, 0, a.Size))
		return err
	})
}
