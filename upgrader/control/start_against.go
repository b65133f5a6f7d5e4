package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const findingMaintenance = "maintenance"

// Inspectable returns the records and the run for a check of the next upgrade: a finished upgrade counts as the running
// release, and leaves no run.
func Inspectable(p ledger.Picture, up *model.Upgrade) (ledger.Picture, *model.Upgrade) {
	if up == nil || up.Phase != model.PhaseFinished {
		return p, up
	}
	if kind.Of(up).MovesCluster {
		p.Release = up
	}
	p.Runs = p.Beside(up)
	return p, nil
}

// InProgress reports whether an upgrade is running.
func InProgress(up *model.Upgrade) bool {
	return up != nil && up.Phase.Status() == "working"
}

// CheckAgainstRecords returns the effective options of a start, and the findings that follow from the records alone. If
// no voters are given, it skips the quorum check.
func CheckAgainstRecords(p ledger.Picture, up *model.Upgrade, voters []string, o StartRequest) (model.Options, []model.Finding) {
	switch {
	case up == nil, p.Staging != nil && up.Phase == model.PhaseFinished && up.Completed:
		what, remedy := report.Absent(p)
		return o.Options, []model.Finding{preflight.Hard(preflight.Staged, what, remedy)}
	case rollout.OnlyMigrates(up):
		what, remedy := report.MissedMigrationsText(up), report.MissedMigrationsRemedy(up)
		return o.Options, []model.Finding{preflight.Hard(preflight.Version, what, remedy)}
	case up.Phase == model.PhaseFinished && kind.Of(up).TakesHost:
		return o.Options, []model.Finding{preflight.Hard(preflight.Finished, kind.Of(up).Name(up.Archive)+" is finished",
			"stage a package, or start another run with `theseus host "+kind.Noun(up)+"`")}
	case up.Phase == model.PhaseFinished && up.Rollback != "":
		return o.Options, checkRollingBack(up)
	case up.Phase == model.PhaseFinished && !up.Completed:
		return o.Options, []model.Finding{preflight.Hard(preflight.Finished, kind.Of(up).Name(up.Archive)+" is finished and not completed",
			"complete it with `"+kind.Command(up, "complete")+"`, after which it cannot be rolled back any more, then stage another package")}
	case up.Phase == model.PhaseFinished:
		return o.Options, []model.Finding{preflight.Hard(preflight.Finished, kind.Of(up).Name(up.Archive)+" is finished",
			"unstage it with `"+kind.Command(up, "unstage")+"`, then stage another package")}
	}
	options, found := o.resolve(p, up)
	if options.Beside() && preflight.Refuse(found) != nil {
		return options, found
	}
	if InProgress(up) {
		return options, append(found, checkWhileRunning(up, o, options)...)
	}
	found = append(found, checkRollingBack(up)...)
	if failed := p.Cluster.FailedBefore(up.Archive); failed != "" && !o.Options.Force {
		found = append(found, preflight.Hard(preflight.FailedBuild, "this build failed before ("+failed+")",
			"unstage it with `"+kind.Command(up, "unstage")+"` and stage another package, or retry it with --force"))
	}
	if m := p.OldestMaintenance(); m != nil && !options.Beside() {
		found = append(found, preflight.Hard(findingMaintenance, report.MaintenanceText(p, m), ""))
	}
	if kind.Of(up).RestartsMember {
		found = append(found, checkQuorum(p, up, voters, options.Exclude)...)
	}
	if release := p.Release; p.Separate(up.Archive) && release != nil && !release.Completed {
		found = append(found, preflight.Hard(preflight.UnderWay, RefuseOpen(release).Error(), ""))
	}
	found = slices.Concat(found, checkBeside(p, up, options), IneffectiveOptions(p, up, options))
	options, ofClusters := checkClusters(p, up, options)
	options, ofHolds := checkHolds(p, up, options, o)
	return options, slices.Concat(found, ofClusters, ofHolds, checkApproval(p, up, options))
}

// resolve returns the options of a request for a run, with IDs in place of names and selectors.
func (o StartRequest) resolve(p ledger.Picture, up *model.Upgrade) (model.Options, []model.Finding) {
	options, found := o.Options, aboveLevel(o.Options, p.Cluster)
	if !kind.Of(up).CanRevert && !o.has("soak") {
		options.Soak = 0
	}
	ids, unknown := excluded(p, up, o.Exclude)
	options.Exclude = ids
	options, unmatched := selectHosts(p, up, options)
	return options, slices.Concat(found, unknown, unmatched)
}

// checkWhileRunning returns the findings for a start during a running upgrade. Such a start changes nothing,
// so its options must match the running ones.
func checkWhileRunning(up *model.Upgrade, o StartRequest, options model.Options) []model.Finding {
	name := kind.Of(up).Name(up.Archive)
	if up.Stop {
		return []model.Finding{preflight.Hard(preflight.UnderWay, name+" is being stopped", "wait until it has ended, then stage and start again")}
	}
	if found := checkRollingBack(up); len(found) > 0 {
		return found
	}
	other := differingOptions(up.Options, options)
	if !o.At.IsZero() {
		other = append(other, "at")
	}
	other = slices.DeleteFunc(other, func(name string) bool { return !o.has(name) })
	if len(other) > 0 {
		return []model.Finding{preflight.Hard(preflight.UnderWay, fmt.Sprintf("%s is in progress with different run options: %s", name, strings.Join(other, ", ")),
			"leave them out; or stop it with `"+kind.Command(up, "unstage")+"`, then stage and start again")}
	}
	return []model.Finding{{Name: preflight.UnderWay, Severity: model.Advice, What: name + " is in progress: another start changes nothing", Remedy: report.Hint(up)}}
}

// checkRollingBack returns a finding while a rollback or a member's revert is in progress.
func checkRollingBack(up *model.Upgrade) []model.Finding {
	if up.Phase != model.PhaseReverting && up.Rollback == "" && (up.Turn == nil || InProgress(up)) {
		return nil
	}
	return []model.Finding{preflight.Hard(preflight.RollingBack, kind.Of(up).Name(up.Archive)+" is being rolled back", report.Hint(up)+" and try again when that has ended")}
}

// Undoable reports which migrations can undo their work, and which cannot.
func Undoable(up *model.Upgrade) []model.Finding {
	var can, cannot []string
	for _, m := range up.Archive.Migrations {
		switch {
		case m.Phase != model.Migrate:
		case m.Undo:
			can = append(can, m.Name)
		default:
			cannot = append(cannot, m.Name)
		}
	}
	var found []model.Finding
	if len(can) > 0 {
		found = append(found, model.Finding{Name: preflight.Migrations, Severity: model.Advice,
			What: strings.Join(can, ", ") + ": a rollback before completion undoes the migration"})
	}
	if len(cannot) > 0 {
		found = append(found, model.Finding{Name: preflight.Migrations, Severity: model.Advice,
			What:   strings.Join(cannot, ", ") + ": the package cannot undo this migration: after a rollback " + up.From + " must be able to read the migrated data",
			Remedy: "check that it can, or take a backup, before you start"})
	}
	return found
}

// NoWayBack returns a finding if the upgrade cannot be rolled back.
func NoWayBack(p ledger.Picture, up *model.Upgrade) []model.Finding {
	why := report.BoundText(p, up)
	if why == "" {
		return nil
	}
	return []model.Finding{{Name: preflight.Rollback, Severity: model.Advice, What: "the upgrade to " + up.Archive.Version + " cannot be rolled back: " + why,
		Remedy: "take a backup, or remove the members named there with `theseus system ha remove NAME`, and let them join again with " + up.From}}
}

// excluded resolves a run's exclusions to IDs, with findings for bad names. If names is nil, the exclusions
// of the previous run or the staging apply.
func excluded(p ledger.Picture, up *model.Upgrade, names []string) (ids []string, found []model.Finding) {
	if names == nil {
		ids = lists.Without(up.Options.Exclude, func(id string) bool { return p.Members[id].ID == "" })
	}
	for _, text := range names {
		m, known := p.Named(text)
		if !known {
			noun, list := partsOf(up)
			found = append(found, preflight.Hard(preflight.Options, fmt.Sprintf("run option exclude: there is no %s %q", noun, text),
				"`"+list+"` lists the "+noun+"s"))
		} else if !slices.Contains(ids, m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids, found
}

// partsOf returns the word for one participant of a run, and the command that lists them.
func partsOf(up *model.Upgrade) (noun, list string) {
	if kind.Of(up).TakesHost {
		return "host", "theseus host list"
	}
	return "member", "theseus system ha peers"
}

// checkQuorum returns a finding if the exclusions leave too few voters.
func checkQuorum(p ledger.Picture, up *model.Upgrade, voters, exclude []string) []model.Finding {
	left, quorum := 0, len(voters)/2+1
	for _, id := range voters {
		if !slices.Contains(exclude, id) {
			left++
		}
	}
	if len(exclude) == 0 || len(voters) == 0 || left >= quorum {
		return nil
	}
	noun, _ := partsOf(up)
	return []model.Finding{preflight.Hard(preflight.Options, fmt.Sprintf("run option exclude: without %s, only %d of %d voters are left, but a quorum needs %d",
		strings.Join(report.Names(p, exclude), ", "), left, len(voters), quorum), "exclude fewer "+noun+"s")}
}
