package api

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
)

// migrationState holds the records that show which migrations a cluster's profiles have been through.
type migrationState struct {
	cluster  model.Cluster
	record   model.MigrationRecord
	jobs     []model.Job
	upgrades []model.Upgrade // the history, the running release and the recorded upgrade
}

func migrationStateIn(v *fsm.View) (s migrationState, err error) {
	if s.cluster, err = v.Cluster(); err != nil {
		return s, err
	}
	if s.record, err = v.MigrationRecord(); err != nil {
		return s, err
	}
	if s.jobs, err = v.Jobs(); err != nil {
		return s, err
	}
	if s.upgrades, err = v.History(); err != nil {
		return s, err
	}
	for _, read := range []func() (*model.Upgrade, error){v.Release, v.Upgrade} {
		u, err := read()
		if err != nil {
			return s, err
		}
		if u != nil {
			s.upgrades = append(s.upgrades, *u)
		}
	}
	return s, nil
}

// mismatch explains why a backup's profiles may have a different format from the cluster's. It returns "" if
// no migration separates them. history is the backup's upgrade history.
func (s migrationState) mismatch(backup model.BackupHeader, history []model.Upgrade) string {
	if why := versionGap(backup.Version, s.cluster.Version, slices.Concat(s.upgrades, history)); why != "" {
		return why
	}
	made := timetext.Stored(backup.Made) // an invalid time is earlier than every migration
	since := func(stamp string) bool {
		t := timetext.Stored(stamp)
		return !t.IsZero() && !t.Before(made)
	}
	for _, j := range s.jobs {
		switch {
		case j.Migration == nil, j.OfService() != nil:
		case !j.State.Over():
			return fmt.Sprintf("the migration %s has not finished", j.Action)
		case since(j.Ended):
			return fmt.Sprintf("the migration %s has run since the backup was made", j.Action)
		}
	}
	for _, u := range s.upgrades { // check upgrades too, since only the newest jobs are kept
		if u.OfServices() { // their migrations do not touch the profiles
			continue
		}
		ahead := release.Older(s.cluster.Version, u.Archive.Version)
		if len(u.Migrated) > 0 && (since(u.Started) || ahead && backup.Cluster != s.cluster.ID) {
			return fmt.Sprintf("the upgrade to %s has run the migration %s, whose changes are not in the backup", u.Archive.Version, u.Migrated[0])
		}
	}
	return ""
}

// recordMismatch is like mismatch for the backup's record of migrations, which outlasts jobs and history.
func (s migrationState) recordMismatch(backup model.MigrationRecord) string {
	for _, m := range backup.Migrations {
		if m.State == model.MigrationPartial {
			return fmt.Sprintf("the backup was made while the migration %s was unfinished", m.Name)
		}
	}
	for _, m := range slices.Concat(s.record.Migrations, backup.Migrations) {
		here, there := release.HasMigrated(s.record, m.Name, m.Version), release.HasMigrated(backup, m.Name, m.Version)
		if here != there && s.record.Since != "" && backup.Since != "" {
			return fmt.Sprintf("only one of the backup and the cluster has had the migration %s", m.Name)
		}
	}
	return ""
}

// versionGap returns "" if upgrades without migrations are known to lead from one version to the
// other.
func versionGap(backup, cluster string, upgrades []model.Upgrade) string {
	low, high := backup, cluster
	if release.Older(high, low) {
		low, high = high, low
	}
	versions := fmt.Sprintf("the backup is from version %s and the cluster is at %s", backup, cluster)
	for at := low; at != high; {
		next := ""
		for _, u := range upgrades {
			to := u.Archive.Version
			if !kind.Of(&u).MovesCluster || u.Phase != model.PhaseFinished || u.From != at || !release.Older(at, to) || release.Older(high, to) {
				continue
			}
			if len(u.Archive.Migrations) > 0 {
				return fmt.Sprintf("%s, and the upgrade to %s has the migration %s", versions, to, u.Archive.Migrations[0].Name)
			}
			if next == "" || release.Older(next, to) {
				next = to
			}
		}
		if next == "" {
			return fmt.Sprintf("%s, and the history does not show whether there is a migration between %s and %s", versions, at, high)
		}
		at = next
	}
	return ""
}
