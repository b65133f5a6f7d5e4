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

// Inspectable returns p adjusted for checking the next upgrade: a finished upgrade counts as the running
// release.
func Inspectable(p ledger.Picture) ledger.Picture {
	if p.Upgrade != nil && p.Upgrade.Phase == model.PhaseFinished {
		p.Release, p.Upgrade = p.Daemon().Record(), nil
	}
	return p
}

// InProgress reports whether an upgrade is running.
func InProgress(p ledger.Picture) bool {
	return p.Upgrade != nil && p.Upgrade.Phase.Status() == "working"
}

// CheckAgainstRecords returns the effective options of a start, and the findings that follow from the records alone. If
// no voters are given, it skips the quorum check.
func CheckAgainstRecords(p ledger.Picture, voters []string, o StartRequest) (model.Options, []model.Finding) {
	up := p.Upgrade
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
			"complete it with `theseus system upgrade complete`, after which it cannot be rolled back any more, then stage another package")}
	case up.Phase == model.PhaseFinished:
		return o.Options, []model.Finding{preflight.Hard(preflight.Finished, kind.Of(up).Name(up.Archive)+" is finished",
			"unstage it with `theseus system upgrade unstage`, then stage another package")}
	}
	options, found := o.resolve(p)
	if options.Beside() && preflight.Refuse(found) != nil {
		return options, found
	}
	if InProgress(p) {
		return options, append(found, checkWhileRunning(up, o, options)...)
	}
	found = append(found, checkRollingBack(up)...)
	if failed := p.Cluster.FailedBefore(up.Archive); failed != "" && !o.Options.Force {
		found = append(found, preflight.Hard(preflight.FailedBuild, "this build failed before ("+failed+")",
			"unstage it with `theseus system upgrade unstage` and stage another package, or retry it with --force"))
	}
	if p.Maintenance != nil && !options.Beside() {
		found = append(found, preflight.Hard(findingMaintenance, report.MaintenanceText(p), ""))
	}
	if kind.Of(up).RestartsMember {
		found = append(found, checkQuorum(p, voters, options.Exclude)...)
	}
	found = slices.Concat(found, checkBeside(p, options), IneffectiveOptions(p, options))
	options, ofClusters := checkClusters(p, options)
	options, ofHolds := checkHolds(p, options, o)
	return options, slices.Concat(found, ofClusters, ofHolds, checkApproval(p, options))
}

// resolve returns the options of a request for the run in p, with IDs in place of names and selectors.
func (o StartRequest) resolve(p ledger.Picture) (model.Options, []model.Finding) {
	options, found := o.Options, aboveLevel(o.Options, p.Cluster)
	if !kind.Of(p.Upgrade).CanRevert && !o.has("soak") {
		options.Soak = 0
	}
	ids, unknown := excluded(p, o.Exclude)
	options.Exclude = ids
	options, unmatched := selectHosts(p, options)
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
	if up.Phase != model.PhaseReverting && up.Rollback == "" && (up.Turn == nil || InProgress(ledger.Picture{Upgrade: up})) {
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
func NoWayBack(p ledger.Picture) []model.Finding {
	why := report.BoundText(p)
	if why == "" {
		return nil
	}
	return []model.Finding{{Name: preflight.Rollback, Severity: model.Advice, What: "the upgrade to " + p.Upgrade.Archive.Version + " cannot be rolled back: " + why,
		Remedy: "take a backup, or remove the members named there with `theseus system ha remove NAME`, and let them join again with " + p.Upgrade.From}}
}

// excluded resolves a run's exclusions to IDs, with findings for bad names. If names is nil, the exclusions
// of the previous run or the staging apply.
func excluded(p ledger.Picture, names []string) (ids []string, found []model.Finding) {
	if names == nil {
		ids = lists.Without(p.Upgrade.Options.Exclude, func(id string) bool { return p.Members[id].ID == "" })
	}
	for _, text := range names {
		m, known := p.Named(text)
		if !known {
			noun, list := partsOf(p)
			found = append(found, preflight.Hard(preflight.Options, fmt.Sprintf("run option exclude: there is no %s %q", noun, text),
				"`"+list+"` lists the "+noun+"s"))
		} else if !slices.Contains(ids, m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids, found
}

// partsOf returns the word for one participant of p's run, and the command that lists them.
func partsOf(p ledger.Picture) (noun, list string) {
	if kind.Of(p.Upgrade).TakesHost {
		return "host", "theseus host list"
	}
	return "member", "theseus system ha peers"
}

// checkQuorum returns a finding if the exclusions leave too few voters.
func checkQuorum(p ledger.Picture, voters, exclude []string) []model.Finding {
	left, quorum := 0, len(voters)/2+1
	for _, id := range voters {
		if !slices.Contains(exclude, id) {
			left++
		}
	}
	if len(exclude) == 0 || len(voters) == 0 || left >= quorum {
		return nil
	}
	noun, _ := partsOf(p)
	return []model.Finding{preflight.Hard(preflight.Options, fmt.Sprintf("run option exclude: without %s, only %d of %d voters are left, but a quorum needs %d",
		strings.Join(report.Names(p, exclude), ", "), left, len(voters), quorum), "exclude fewer "+noun+"s")}
}
