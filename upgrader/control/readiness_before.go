package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// checkPrevious returns a finding if the previous upgrade is not completed.
func (r *round) checkPrevious() ([]model.Finding, error) {
	before := r.Release
	if before == nil || before.Completed || r.Upgrade != nil && r.Upgrade.Archive.Version == before.Archive.Version {
		return nil, nil
	}
	data, err := r.data(before)
	if err != nil {
		return nil, err
	}
	what, remedy := "the upgrade to "+before.Archive.Version+" is not completed", "start or upgrade the members that were left out, and it completes automatically"
	left := report.Unmigrated(data, model.Expand, model.Migrate)
	switch {
	case left != "":
		what, remedy = what+", and its data is not migrated: "+left, data.What
	case rollout.Soaking(before):
		remedy = "`theseus system upgrade complete`, or wait: it completes automatically at " + report.SoaksUntil(before)
	case before.Options.Hold, before.Options.Mode == model.ModeBackground:
		remedy = "`theseus system upgrade complete`"
	}
	return []model.Finding{{Name: preflight.Pending, Severity: model.Hard, What: what,
		Measured: "the cluster is at " + r.Cluster.Version, Limit: before.Archive.Version, Remedy: remedy}}, nil
}

// checkLeftoverMigrations returns findings if the previous, completed upgrade has pending contract migrations or
// tasks. They no longer run once the next upgrade starts.
func (r *round) checkLeftoverMigrations() ([]model.Finding, error) {
	before := r.Release
	if before == nil || !before.Completed || r.Upgrade == nil || r.Upgrade.ID == before.ID {
		return nil, nil
	}
	data, err := r.data(before)
	if err != nil {
		return nil, err
	}
	var found []model.Finding
	if left := report.Unmigrated(data, model.Contract); left != "" {
		found = append(found, model.Finding{Name: preflight.Migrations, Severity: model.Soft, Remedy: data.What,
			What: "the upgrade to " + before.Archive.Version + " has not finished its data migrations: " + left})
	}
	if left := report.Unmigrated(data, model.Task); left != "" {
		found = append(found, model.Finding{Name: preflight.Migrations, Severity: model.Soft, Remedy: data.What,
			What: "a start drops the unfinished tasks of the upgrade to " + before.Archive.Version + ": " + left})
	}
	return found, nil
}

// checkProfileSizes returns a finding if a profile is too large for the package's migrations to add to it.
func (r *round) checkProfileSizes() ([]model.Finding, error) {
	if r.Upgrade == nil || len(r.Upgrade.Archive.Migrations) == 0 {
		return nil, nil
	}
	name, size := "", 0
	err := r.checker.Records.View(func(v *fsm.View) error {
		for name, size = range v.ProfileSizes("") {
			if size > model.ProfileLimit {
				return nil
			}
		}
		name = ""
		return nil
	})
	if err != nil || name == "" {
		return nil, err
	}
	return []model.Finding{{Name: preflight.Migrations, Severity: model.Soft, What: "the profile " + name + " is over the size limit, so a migration can write to it only if that makes it smaller",
		Measured: fmt.Sprint(size, " bytes"), Limit: fmt.Sprint(model.ProfileLimit, " bytes"),
		Remedy: "remove unneeded params from that profile, or accept this with --ignore migrations if the migrations do not write to it"}}, nil
}

// checkRequirements returns a finding for each requirement of the package that is not met: the versions of
// systems that run beside the cluster, the settings in the operators' profiles, and the age of the last
// backup.
func (r *round) checkRequirements() ([]model.Finding, error) {
	if r.Upgrade == nil {
		return nil, nil
	}
	rules := r.Upgrade.Archive.Rules
	if rules == nil {
		rules = &model.Rules{}
	}
	companions, err := r.params(model.CompanionsProfile)
	if err != nil {
		return nil, err
	}
	settings, err := r.params(model.SettingsProfile)
	if err != nil {
		return nil, err
	}
	found := append(preflight.Companions(rules.Companions, companions), preflight.Settings(rules.Settings, settings)...)
	backup, err := r.backup(rules.Backup)
	return append(found, backup...), err
}

func (r *round) params(profile string) (map[string]any, error) {
	p, err := fsm.Find(r.checker.Records, (*fsm.View).Profile, profile)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil, nil
	}
	return p.Params, err
}

// backup returns a finding if the last backup is missing or too old. If the package requires no backup, the
// check applies only when the operator skips the automatic backup of a minor or major upgrade.
func (r *round) backup(maxAge time.Duration) ([]model.Finding, error) {
	if maxAge == 0 && (r.options.Backup != model.BackupNone || releaseLine(r.Cluster.Version) == releaseLine(r.Upgrade.Archive.Version)) {
		return nil, nil
	}
	last, some, err := r.lastBackup()
	return preflight.BackupDue(maxAge, last, some, preflight.Wall()), err
}

func (r *round) lastBackup() (made time.Time, some bool, err error) {
	made, err = fsm.Read(r.checker.Records, backup.LastGood)
	return made, !made.IsZero(), err
}

// data returns the progress of an upgrade's migrations.
func (r *round) data(up *model.Upgrade) (model.MigrationReport, error) {
	all, err := fsm.Read(r.checker.Records, (*fsm.View).Jobs)
	if err != nil {
		return model.MigrationReport{}, err
	}
	return report.Migrations(r.Cluster, up, all), nil
}

// compareRecords returns findings for participants whose records differ, whichever builds they run. Such a
// difference would fail the upgrade before its second turn. A member that does not answer in time is skipped
// here, and compared before that turn.
func (r *round) compareRecords(ctx context.Context) []model.Finding {
	if len(r.answered) < 2 || r.forStage() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, drive.CompareLimit)
	defer cancel()
	index, err := r.checker.Comparer.Mark(ctx)
	if err != nil { // report nothing: a start would fail with the same error anyway
		return nil
	}
	digests, _ := r.checker.Comparer.Digests(ctx, r.answered, index)
	return r.checker.Comparer.Findings(r.Members, digests)
}
