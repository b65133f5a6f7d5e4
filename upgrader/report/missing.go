package report

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file describes the migrations that the data lacks, and the way to run them.

// missingMigrations returns a finding for each migration that a running version needs, and that no upgrade is about to run.
func missingMigrations(p ledger.Picture) []model.Finding {
	newest := newestVersion(p)
	var all []model.Finding
	for _, m := range release.UnfinishedMigrations(p.Migrations, newest) {
		if !willRun(p, m.Name) {
			all = append(all, model.Finding{Name: model.FindingMigrations, What: missingText(m), Remedy: missingRemedy(p, m)})
		}
	}
	for _, m := range release.MigrationsAhead(p.Migrations, newest) {
		if m.Undo && !willRun(p, m.Name) {
			all = append(all, model.Finding{Name: model.FindingMigrations,
				What:   aheadText(m) + ", which " + newest + " may be unable to read",
				Remedy: missingRemedy(p, m)})
		}
	}
	if gap := p.Migrations.Unchecked; gap != nil {
		all = append(all, model.Finding{Name: model.FindingMigrations,
			What: fmt.Sprintf("the data was restored from version %s into %s, and may lack the migrations of the releases after %[1]s",
				gap.From, gap.To),
			Remedy: "run any that they have (docs/reference/migrations.md), then end this notice with `theseus backup dismiss`"})
	}
	return all
}

// MigrationsUnderWay returns a finding for each migration that a finished upgrade is converting the data with, or is
// about to. A contract migration is not due before the completion, and a task converts no data.
func MigrationsUnderWay(p ledger.Picture) (all []model.Finding) {
	up := WithData(p, p.Own())
	if up == nil || up.Phase != model.PhaseFinished {
		return nil
	}
	due := []model.MigrationPhase{model.Expand, model.Migrate}
	if up.Completed {
		due = append(due, model.Contract)
	}
	for _, name := range rollout.Unfinished(up, due...) {
		if willRun(p, name) { // missingMigrations has the others
			all = append(all, model.Finding{Name: model.FindingMigrating,
				What:   fmt.Sprintf("the migration %s of %s has not finished", name, up.Archive.Version),
				Remedy: "`theseus system upgrade progress` shows whether it runs or is paused"})
		}
	}
	return all
}

// MigrationNotes describes the converted data that an upgrade has left behind, and that the running version must be
// able to read.
func MigrationNotes(p ledger.Picture) (notes []string) {
	for _, m := range release.MigrationsAhead(p.Migrations, newestVersion(p)) {
		if !m.Undo {
			notes = append(notes, aheadText(m)+"; an upgrade to that version converts the rest")
		}
	}
	return notes
}

func aheadText(m model.RecordedMigration) string {
	return fmt.Sprintf("some data may have the form of the migration %s of %s", m.Name, m.Version)
}

// newestVersion returns the highest version of the cluster and its members.
func newestVersion(p ledger.Picture) string {
	newest := p.Cluster.Version
	for _, m := range p.Members {
		if release.Older(newest, m.Version) {
			newest = m.Version
		}
	}
	return newest
}

// UnmetMigrations returns a finding for each migration that the staged version needs, and that neither the data has had
// nor the package brings.
func UnmetMigrations(p ledger.Picture, up *model.Upgrade) []model.Finding {
	if up == nil || !kind.Of(up).MovesCluster || rollout.OnlyMigrates(up) {
		return nil
	}
	var all []model.Finding
	for _, m := range release.UnmetMigrations(p.Migrations, up.Archive) {
		if isPending(p.Release, m.Name) && up.Phase == model.PhaseStaged {
			continue // the previous upgrade still runs it, and has a finding of its own
		}
		all = append(all, model.Finding{Name: model.FindingMigrations, Severity: model.Soft,
			What:   fmt.Sprintf("%s; %s needs it, and this package does not bring it", missingText(m), up.Archive.Version),
			Remedy: missingRemedy(p, m)})
	}
	return all
}

// willRun reports whether an upgrade on record runs the named migration without an operator.
func willRun(p ledger.Picture, name string) bool {
	up := WithData(p, p.Own())
	if !isPending(up, name) {
		return false
	}
	switch up.Status() {
	case "working":
		return true
	case "finished":
		return !jobFailed(p, name) && !rollout.GivenUp(up)
	}
	return false
}

// isPending reports whether up, which may be nil, has the named migration and has not finished it.
func isPending(up *model.Upgrade, name string) bool {
	return up != nil && up.Archive.Migration(name) != nil && !rollout.IsMigrated(up, name)
}

func jobFailed(p ledger.Picture, name string) bool {
	for _, j := range p.Jobs {
		if j.Action == name && j.State == model.JobFailed {
			return true
		}
	}
	return false
}

func missingText(m model.RecordedMigration) string {
	if m.State == model.MigrationPartial {
		return fmt.Sprintf("the migration %s of %s is unfinished, so the data may have two forms", m.Name, m.Version)
	}
	return fmt.Sprintf("the migration %s of %s has not run", m.Name, m.Version)
}

// missingRemedy says how to run a missing migration.
func missingRemedy(p ledger.Picture, m model.RecordedMigration) string {
	up, run := WithData(p, p.Own()), "`theseus jobs run "+m.Name+"`"
	switch {
	case !isPending(up, m.Name):
	case up.Job != "" && !jobFailed(p, m.Name):
		return "`theseus system upgrade progress` shows its progress"
	case rollout.OnlyMigrates(up):
		return MissedMigrationsRemedy(up)
	case up.Phase == model.PhaseFinished:
		return "run it with " + run
	default:
		return "`" + StartCommand(p.Cluster, up.Archive) + "` runs it"
	}
	remedy := "upgrade with the package of " + m.Version
	if release.Older(m.Version, versionAfter(p)) {
		remedy = "stage the package of " + m.Version + ", which installs nothing, and use " + run
	}
	switch staged := p.Own(); {
	case staged == nil:
	case staged.Status() == "working": // unstaging would stop it
		return "after the running upgrade, " + remedy
	case staged.Completed && staged.Archive.Version != m.Version: // the next package replaces it
	case staged.Phase == model.PhaseFinished && !staged.Completed:
		return "after the completion, " + remedy
	default:
		return "after `" + unstageCommand + "`, " + remedy
	}
	return remedy
}

// versionAfter returns the cluster version after the upgrade that is under way, if there is one.
func versionAfter(p ledger.Picture) string {
	if up := ownShown(p); up != nil && (up.Status() == "working" || up.Status() == "finished") {
		return up.Archive.Version
	}
	return p.Cluster.Version
}

// MissedMigrationsText describes a package for which rollout.OnlyMigrates is true.
func MissedMigrationsText(up *model.Upgrade) string {
	return fmt.Sprintf("%s is older than the cluster, and is staged only for its migrations", up.Archive.Version)
}

// MissedMigrationsRemedy returns the next step with such a package.
func MissedMigrationsRemedy(up *model.Upgrade) string {
	if left := rollout.Unfinished(up, model.MigrationPhases()...); len(left) > 0 {
		return "run its migrations in order, the next with `theseus jobs run " + left[0] + " --follow`"
	}
	return "they are done: delete it with `" + unstageCommand + "`"
}

// missedMigrationsWait describes the wait of such a package.
func missedMigrationsWait(p ledger.Picture, up *model.Upgrade) *view.WaitingFor {
	w := &view.WaitingFor{For: view.Operator, Subject: MissedMigrationsText(up), Since: up.Since}
	left := rollout.Unfinished(up, model.MigrationPhases()...)
	switch {
	case p.JobOf(up) != nil:
		w.Options = []choice{spec.Wait}
		migrationWait(p, up, w)
	case len(left) > 0:
		w.Options = []choice{offer("theseus jobs run "+left[0]+" --follow", "")}
	default:
		w.Subject += ", which are done"
	}
	w.Options = append(w.Options, offerOn(up, "unstage", ""))
	return w
}
