package deploy

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

const dump = `echo data >"$THESEUS_BACKUP/dump"`

func setCommand(h *fakehost.Host, command string) {
	hosttest.EditJSON(h, hosttest.NewTree+".json", func(t *records.Tree) { t.Manifest.Commands[manifest.Backup] = command })
}

func backUp(h *fakehost.Host, reason model.BackupReason) host.Result {
	return hosttest.Must(MakeBackup(h.Context(), hosttest.WholeHost, "app", hosttest.NewImage, reason))
}

// left returns the names in the directory of the backups, without the lock.
func left() (names []string) {
	for _, e := range hosttest.Must(os.ReadDir(hosttest.FakeApp.Backups())) {
		if e.Name() != lockFile {
			names = append(names, e.Name())
		}
	}
	return names
}

func TestMake_Record(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		fakehost.Equal(h, backUp(h, model.BackupForOutage), host.Result{})
		setCommand(h, dump)
		got := backUp(h, model.BackupForOutage)
		name := filepath.Base(got.Backup)
		fakehost.Equal(h, got, host.Result{Backup: got.Backup})
		fakehost.Equal(h, left(), []string{"." + name + ".json", name})
		r := hosttest.Must(disk.ReadJSON[BackupRecord](store{hosttest.FakeApp}.record(name)))
		fakehost.Equal(h, r, BackupRecord{Reason: model.BackupForOutage, Time: r.Time, Size: 5, OneWay: r.OneWay,
			Version: hosttest.Must(hosttest.FakeApp.ReadCurrent()).Manifest.Version,
			Target:  hosttest.Must(hosttest.FakeApp.Tree(hosttest.NewImage)).Manifest.Version})
		fakehost.Equal(h, hosttest.Must(BackupForUndo(hosttest.FakeApp, name)), got.Backup)

		_, err := MakeBackup(h.Context(), hosttest.WholeHost, "app", hosttest.NewImage, "")
		h.Fails(err, "not a reason")
	})
}

func TestMake_Doubtful(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		setCommand(h, `false | echo data >"$THESEUS_BACKUP/dump"`)
		fakehost.Equal(h, backUp(h, model.BackupForOutage).Doubtful, true)
	})
}

func TestDelete_OnlyOwnBackups(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		const earlier = "20260101T000000Z-1"
		hosttest.FakeAdoption(h)
		setCommand(h, dump)
		h.Files(store{hosttest.FakeApp}.dir(earlier) + "/dump=whole")
		ordinary := filepath.Base(backUp(h, model.BackupForUpgrade).Backup)
		copied := filepath.Base(backUp(h, model.BackupForRollback).Backup)
		fakehost.Equal(h, DeleteBackup(h.Context(), hosttest.FakeApp, []string{earlier, ordinary, ordinary}), nil)
		h.Fails(DeleteBackup(h.Context(), hosttest.FakeApp, []string{copied}), "a rollback's copy")
		h.Fails(DeleteBackup(h.Context(), hosttest.FakeApp, []string{".."}), "not the name of a backup")
		fakehost.Equal(h, left(), []string{"." + copied + ".json", earlier, copied})

		listed := hosttest.Must(ListBackups(hosttest.FakeApp))
		fakehost.Equal(h, listed[0].Reason, "")
		fakehost.Equal(h, listed[1].Reason, model.BackupForRollback)
		fakehost.Equal(h, listed[0].Time.Year(), 2026)
	})
}

func TestMake_FailureLeavesNothing(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		for command, want := range map[string]string{
			dump + " && exit 3":         "exit status 3",
			`: >"$THESEUS_BACKUP/dump"`: "wrote no data",
		} {
			setCommand(h, command)
			got := backUp(h, model.BackupForUpgrade)
			fakehost.Equal(h, got, host.Result{Failure: got.Failure})
			fakehost.Equal(h, strings.Contains(got.Failure, want), true)
			fakehost.Equal(h, left(), nil)
		}
		ctx, cancel := context.WithCancel(h.Context())
		cancel()
		_, err := MakeBackup(ctx, hosttest.WholeHost, "app", hosttest.NewImage, model.BackupForUpgrade)
		h.Fails(err, "canceled")
		fakehost.Equal(h, left(), nil)
	})
}

func TestSweep_AfterCrash(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		const cut, earlier = "20270101T000000Z-2", "20260101T000000Z-1"
		s := store{hosttest.FakeApp}
		h.Files(s.partial(cut), s.dir(cut)+"/dump=half", s.dir(earlier)+"/dump=whole")
		_, err := BackupForUndo(hosttest.FakeApp, cut)
		h.Fails(err, "incomplete")

		unlock := hosttest.Must(s.lock(h.Context(), 0))
		fakehost.Equal(h, SweepBackups(h.Context(), hosttest.FakeApp), nil)
		fakehost.Equal(h, len(left()), 3)
		unlock()
		fakehost.Equal(h, SweepBackups(h.Context(), hosttest.FakeApp), nil)
		fakehost.Equal(h, left(), []string{earlier})
	})
}

func TestRollbackCopy_ServesNothing(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		setCommand(h, dump)
		copied := backUp(h, model.BackupForRollback).Backup
		_, err := BackupForUndo(hosttest.FakeApp, filepath.Base(copied))
		h.Fails(err, "a rollback's copy")
		fakehost.Equal(h, hosttest.Must(NewestBackup(hosttest.FakeApp, []string{copied})).IsZero(), true)

		backUp(h, model.BackupForContract)
		fakehost.Equal(h, hosttest.Must(NewestBackup(hosttest.FakeApp, nil)).IsZero(), false)
	})
}

func TestRemoveTree_StopsAtMount(t *testing.T) {
	needs.Root(t)
	backup, data := t.TempDir(), t.TempDir()
	if err := errors.Join(os.Mkdir(backup+"/view", 0o700), os.WriteFile(data+"/rows", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount(data, backup+"/view", "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	defer unix.Unmount(backup+"/view", 0)
	if err := removeTree(backup); err == nil || !disk.Exists(data+"/rows") {
		t.Errorf("the mounted data is not safe: %v", err)
	}
}
