package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

var reasons = []model.BackupReason{
	model.BackupForUpgrade, model.BackupForOutage, model.BackupForContract, model.BackupForRollback,
}

// MakeBackup runs the backup command of an installed tree. If the manifest has none, it succeeds without a backup.
// A backup that fails is deleted before MakeBackup returns.
func MakeBackup(ctx context.Context, l records.Local, service, image string, reason model.BackupReason) (host.Result, error) {
	if !slices.Contains(reasons, reason) {
		return host.Result{}, host.Refused("%.64q is not a reason for a backup: use one of %v", reason, reasons)
	}
	s := store{l.Service(service)}
	v, err := s.View()
	if err != nil {
		return host.Result{}, err
	}
	t, err := s.Reachable(v, image)
	if err != nil || t.Manifest.Commands[manifest.Backup] == "" {
		return host.Result{}, err
	}
	runner, err := instance.NewRunner(s.Service, v.RunAs, l.Member)
	if err != nil {
		return host.Result{}, err
	}
	if err := tree.MakeDirs(s.Backups()); err != nil {
		return host.Result{}, fmt.Errorf("create a directory for the backups of %s: %w", service, err)
	}
	unlock, err := s.lock(ctx, records.InstallWait)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()

	r := BackupRecord{Reason: reason, Time: time.Now().UTC(), Cluster: strings.TrimSpace(runner.ClusterOverride()),
		Version: v.Current.Manifest.Version, Target: t.Manifest.Version}
	rule := manifest.RollbackOf(model.ServiceBuild{Version: r.Target, Rollback: t.Manifest.Rollback}, r.Version)
	r.OneWay = rule != model.RollbackAlways
	name := fmt.Sprintf("%s-%d", r.Time.Format(nameLayout), rand.Uint32())
	failure := s.write(ctx, name, runner, t.Manifest, &r)
	if failure == nil {
		doubtful := shell.Doubtful(t.Manifest.Commands[manifest.Backup])
		return host.Result{Backup: s.dir(name), Empty: r.Size == 0, Doubtful: doubtful}, nil
	}
	result := host.Result{Failure: failure.Error()}
	if err := s.discard(name); err != nil {
		result.Failure += "; " + err.Error()
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return result, ctx.Err()
	}
	return result, nil
}

// write runs the command in a new directory, and completes and stores the record.
func (s store) write(ctx context.Context, name string, runner instance.Runner, m manifest.Service, r *BackupRecord) error {
	if err := s.begin(name, runner); err != nil {
		return fmt.Errorf("backup was not run: create its directory: %w", err)
	}
	if err := runner.Run(ctx, m, manifest.Backup, "THESEUS_BACKUP="+s.dir(name)).Err(); err != nil {
		return err
	}
	r.Size = sizeOf(s.dir(name))
	if r.Size == 0 && strings.Contains(m.Commands[manifest.Backup], "THESEUS_BACKUP") {
		return errors.New("backup succeeded, but wrote no data to $THESEUS_BACKUP")
	}
	if err := s.finish(name, *r); err != nil {
		return fmt.Errorf("backup succeeded, but could not be stored: %w", err)
	}
	return nil
}

// begin makes the mark before the directory, so that SweepBackups finds whatever a crash leaves behind.
func (s store) begin(name string, runner instance.Runner) error {
	if err := os.WriteFile(s.partial(name), nil, 0o644); err != nil {
		return err
	}
	if err := os.Mkdir(s.dir(name), 0o700); err != nil {
		return err
	}
	return runner.Own(s.dir(name))
}

// finish turns the mark into the record. One sync serves the data and the record, since the service may be down.
func (s store) finish(name string, r BackupRecord) error {
	raw, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(s.partial(name), append(raw, '\n'), 0o644); err != nil {
		return err
	}
	if err := os.Chmod(s.partial(name), 0o644); err != nil { // theseusd reads it, whatever the helper's umask is
		return err
	}
	if err := tree.Sync(s.dir(name)); err != nil {
		return err
	}
	return durable.Rename(s.partial(name), s.record(name))
}
