package readiness

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/backupschedule"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/compare"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// pending is an upgrade before this one that is not completed.
func (r *round) pending() ([]model.Finding, error) {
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

// leftover is what an upgrade before this one, completed, has yet to do with the
// data. Once the next one begins nobody does it any more.
func (r *round) leftover() ([]model.Finding, error) {
	before := r.Release
	if before == nil || !before.Completed || r.Upgrade == nil || r.Upgrade.ID == before.ID {
		return nil, nil
	}
	data, err := r.data(before)
	left := report.Unmigrated(data, model.Contract)
	if err != nil || left == "" {
		return nil, err
	}
	return []model.Finding{{Name: preflight.Migrations, Severity: model.Soft, What: "the upgrade to " + before.Archive.Version + " has not finished its data migrations: " + left,
		Remedy: data.What}}, nil
}

// oversized finds a profile that the migrations of the package could not add to.
func (r *round) oversized() ([]model.Finding, error) {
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
	return []model.Finding{{Name: preflight.Migrations, Severity: model.Soft, What: "the profile " + name + " is larger than the limit, so that migrations can only make it smaller",
		Measured: fmt.Sprint(size, " bytes"), Limit: fmt.Sprint(model.ProfileLimit, " bytes"),
		Remedy: "remove params of it that are not needed, or accept this with --ignore migrations if the migrations do not write to it"}}, nil
}

// contract holds what the package asks for against what operators keep in profiles.
func (r *round) contract() ([]model.Finding, error) {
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
	var p model.Profile
	err := r.checker.Records.View(func(v *fsm.View) (err error) {
		p, err = v.Profile(profile)
		return err
	})
	if errors.Is(err, fsm.ErrNotFound) {
		return nil, nil
	}
	return p.Params, err
}

// backup finds none, or one that is too old. What the package does not ask for is
// missed only by who leaves out the one that is made before a minor or major upgrade.
func (r *round) backup(most time.Duration) ([]model.Finding, error) {
	if most == 0 && (r.options.Backup != model.BackupNone || line(r.Cluster.Version) == line(r.Upgrade.Archive.Version)) {
		return nil, nil
	}
	last, some, err := r.lastBackup()
	return preflight.BackupDue(most, last, some, preflight.Wall()), err
}

func (r *round) lastBackup() (made time.Time, some bool, err error) {
	err = r.checker.Records.View(func(v *fsm.View) (err error) {
		made, err = backupschedule.LastGood(v)
		return err
	})
	return made, !made.IsZero(), err
}

// data is how far the data of an upgrade is.
func (r *round) data(up *model.Upgrade) (model.MigrationReport, error) {
	var all []model.Job
	err := r.checker.Records.View(func(v *fsm.View) (err error) {
		all, err = v.Jobs()
		return err
	})
	if err != nil {
		return model.MigrationReport{}, err
	}
	return report.Migrations(r.Cluster, up, all), nil
}

// differing finds what an upgrade would end at before its second member goes: members
// that take part and hold different records, whatever build they run (see agreed). Who
// does not tell in time is compared then.
func (r *round) differing(ctx context.Context) []model.Finding {
	if len(r.answered) < 2 || r.forStage() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, compare.Limit)
	defer cancel()
	index, err := r.checker.Comparer.Mark(ctx)
	if err != nil { // a start will end in the same
		return nil
	}
	digests, _ := r.checker.Comparer.Digests(ctx, r.answered, index)
	return r.checker.Comparer.Findings(r.Members, digests)
}
