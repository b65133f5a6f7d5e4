package report

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Issues returns the obstacles to a start and the cluster's current problems, sorted.
func Issues(p ledger.Picture, up *model.Upgrade) []string {
	all := startIssues(p, up)
	for _, f := range PresentIssues(p) {
		all = append(all, f.String())
	}
	natural.Sort(all)
	return all
}

// startIssues returns the issues that concern only the next start of the upgrade.
func startIssues(p ledger.Picture, up *model.Upgrade) []string {
	if up == nil {
		return []string{}
	}
	all := append([]string{}, rollout.ScheduleIssues(up)...)
	why := p.Cluster.FailedBefore(up.Archive)
	reported := slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.Reason == why }) // true if memberFailures already reports this failure
	if why != "" && !reported && up.Phase != model.PhaseFinished {
		all = append(all, "this build failed before: "+why)
	}
	return all
}

// PresentIssues returns the current problems: findings, members on unexpected builds, and the issues that
// members report.
func PresentIssues(p ledger.Picture) (all []model.Finding) {
	add := func(id, what string) {
		all = append(all, model.Finding{Name: model.FindingIssue, Member: p.Shown()[id].Name, What: what})
	}
	serviceIssues(p, add)
	all = append(all, serviceDataIssues(p)...)
	if up := ownShown(p); up != nil {
		for _, row := range up.Members {
			for _, f := range memberFailures(p, up, row) {
				add(row.ID, f)
			}
		}
	}
	for _, m := range p.Members {
		for _, f := range append(Unexpected(p, m), m.Issues...) {
			add(m.ID, f)
		}
	}
	for id, reason := range p.Unable {
		add(id, reason)
	}
	return append(all, missingMigrations(p)...)
}

// ownShown returns the upgrade of Theseus by which members are judged, or nil. The release counts only while no run is on
// record, because the advised commands would act on that run.
func ownShown(p ledger.Picture) *model.Upgrade {
	if len(p.Runs) > 0 {
		return p.Own()
	}
	return p.OwnOrRelease()
}

// memberFailures returns a member's trial-run findings and failure. A member that was reverted on request has no
// recorded reason, and so no failure.
func memberFailures(p ledger.Picture, up *model.Upgrade, row model.Progress) []string {
	all, version := []string{}, up.Archive.Version
	for _, f := range row.Findings {
		all = append(all, "the trial run of "+version+" found: "+f)
	}
	if (row.Step != model.StepFailed && row.Step != model.StepReverted) || row.Reason == "" {
		return all
	}
	text := fmt.Sprintf("the upgrade to %s failed there at %s: %s", version, row.Since, row.Reason)
	if m := p.Members[row.ID]; row.Step == model.StepReverted && m.Image == row.Image {
		text += fmt.Sprintf("; it runs %s again, and needs no repair: %s", m.Version, afterRevert(p, up))
	}
	return append(all, text)
}

// afterRevert returns the operator's next step after a member was reverted. If other members are upgraded, it
// advises a rollback: unstaging would leave them on the version that failed, with no way back.
func afterRevert(p ledger.Picture, up *model.Upgrade) string {
	upgraded := func(row model.Progress) bool { return row.Step == model.StepDone }
	if slices.ContainsFunc(up.Members, upgraded) && RollbackPossible(p, up) {
		return quoted(up, "rollback") + " reverts the members that were upgraded"
	}
	return quoted(up, "unstage") + " deletes that upgrade"
}
