package control

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// steps returns the steps of an upgrade with default options, with durations estimated from past upgrades.
func steps(p ledger.Picture, up *model.Upgrade, past []model.Upgrade, hop model.Hop) []model.PlanStep {
	o, staged := DefaultOptions(), model.Upgrade{}
	if hop.Known == fromStaged {
		staged = *up
	}
	ids := membersToUpgrade(p, staged)
	members := model.Counted(len(ids), "member") + " to upgrade"
	if len(ids) > 1 {
		members += ", one at a time, the leader last"
	}
	all := []model.PlanStep{checking(past, hop, rollout.Unfinished(&staged, model.Expand)),
		{Step: string(model.PhaseRolling), What: members, Takes: formatEstimate(report.RolloutTime(past, ids, o.Probation))},
		{Step: string(model.PhaseVerifying), What: "every member passes a write and read test on the new version", Takes: formatEstimate(report.PhaseTime(past, model.PhaseVerifying))}}
	if names := rollout.Unfinished(&staged, model.Migrate); len(names) > 0 {
		all = append(all, model.PlanStep{Step: string(model.PhaseMigrating), What: "data is migrated: " + strings.Join(names, ", ") + "; `theseus system upgrade check` estimates how long that takes"})
	}
	return append(all, model.PlanStep{Step: string(model.OutcomeSoaking), What: "it can still be rolled back, and is completed at the end", Takes: formatEstimate(o.Soak)})
}

// checking returns the plan's checking step. Its duration is estimated only from comparable upgrades: those
// with the same backup choice and no expand migrations.
func checking(past []model.Upgrade, hop model.Hop, expands []string) model.PlanStep {
	one := model.PlanStep{Step: string(model.PhaseChecking), What: "every member tests the new version on a copy of its records"}
	if hop.Backup {
		one.What += ", and a backup is made"
	}
	if len(expands) > 0 {
		one.What += "; data is prepared: " + strings.Join(expands, ", ")
		return one
	}
	alike := lists.Without(past, func(u model.Upgrade) bool {
		return (u.Backup != "") != hop.Backup || slices.ContainsFunc(u.Archive.Migrations, func(m model.Migration) bool { return m.Phase == model.Expand })
	})
	one.Takes = formatEstimate(report.PhaseTime(alike, model.PhaseChecking))
	return one
}

// membersToUpgrade returns the IDs of the members to upgrade: all except those that the staged upgrade excludes or has
// finished.
func membersToUpgrade(p ledger.Picture, staged model.Upgrade) (ids []string) {
	for id := range p.Members {
		row := staged.Member(id)
		if row == nil || rollout.Included(*row) && !rollout.Finished(*row) {
			ids = append(ids, id)
		}
	}
	return ids
}

// formatEstimate formats a rounded duration, or returns "" for none.
func formatEstimate(d time.Duration) string {
	switch {
	case d <= 0:
		return ""
	case d < 10*time.Second:
		return timetext.Span(max(d.Round(100*time.Millisecond), 100*time.Millisecond))
	}
	return timetext.Span(d.Round(time.Second))
}
