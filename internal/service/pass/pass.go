// Package pass has the rules for the passes of a run, one for each of its services. It is pure.
package pass

import (
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// Of returns a copy of a run with the rows and the two versions of one service. Without a name, each
// host has one row: a failed one, else an unfinished one, else its first. A run without passes is
// returned as it is.
func Of(up *model.Upgrade, service string) *model.Upgrade {
	if !kind.Of(up).HasPasses {
		return up
	}
	part := *up
	part.Pass, part.Members = service, rowsOf(up, service)
	if b := up.Archive.Build(service); b != nil && len(part.Members) > 0 {
		part.Archive.Version, part.From = b.Version, Lowest(part.Members)
	}
	if up.NoReturn != nil { // the soak or the hold came before that point
		part.Options.Soak, part.Options.Hold = 0, false
	}
	return &part
}

// Shown returns the part of a run that reports show: the current pass while hosts take turns, and
// otherwise one row for each host. up may be nil.
func Shown(up *model.Upgrade) *model.Upgrade {
	if up != nil && (up.Turn != nil || up.Phase == model.PhaseRolling || up.Phase == model.PhaseReverting) {
		return Of(up, up.Pass)
	}
	return Of(up, "")
}

func rowsOf(up *model.Upgrade, service string) (rows []model.Progress) {
	at := map[string]int{}
	for _, row := range up.Members {
		i, seen := at[row.ID]
		switch {
		case service != "" && row.Service != service:
		case !seen:
			at[row.ID], rows = len(rows), append(rows, row)
		case urgency(row) > urgency(rows[i]):
			rows[i] = row
		}
	}
	return rows
}

// urgency ranks the rows of one host for Of without a service.
func urgency(row model.Progress) int {
	switch {
	case row.Step == model.StepFailed, row.Step == model.StepReverted && row.Reason != "":
		return 2
	case row.Step == model.StepDone, row.Step == model.StepSkipped:
		return 0
	}
	return 1
}

// Target returns the image that the instance of a row is to run.
func Target(up *model.Upgrade, row model.Progress) string {
	return kind.UnitOf(up, row, model.Member{}).Target
}

// Lowest returns the lowest version that the instances of some rows come from.
func Lowest(rows []model.Progress) (version string) {
	for _, row := range rows {
		if version == "" || row.From != version && manifest.Lower(row.From, version) {
			version = row.From
		}
	}
	return version
}

// Rule returns until when the pass of a service can be rolled back, by the versions that its
// hosts come from.
func Rule(up *model.Upgrade, service string) model.RollbackRule {
	b := up.Archive.Build(service)
	if b == nil || !kind.Of(up).HasPackage {
		return model.RollbackAlways
	}
	seen := map[string]bool{} // parsing a version is slow, and most hosts have the same
	for _, row := range up.Members {
		if row.Service != service || seen[row.From] {
			continue
		}
		if rule := manifest.RollbackOf(*b, row.From); rule != model.RollbackAlways {
			return rule
		}
		seen[row.From] = true
	}
	return model.RollbackAlways
}

// StartsAtPoint reports whether the first turn of a run passes its point of no return, so that it has no soak.
func StartsAtPoint(up *model.Upgrade) bool {
	return len(up.Archive.Services) > 0 && Rule(up, up.Archive.Services[0].Name) == model.RollbackNever
}

// SoakText returns the end of a sentence about a run's point of no return.
func SoakText(up *model.Upgrade) string {
	if StartsAtPoint(up) {
		return "; there is no soak"
	}
	return "; the soak comes before that step"
}

// Has reports whether the manifest of a service in the upgrade has a command.
func Has(up *model.Upgrade, service string, c manifest.Command) bool {
	b := up.Archive.Build(service)
	return b != nil && slices.Contains(b.Commands, string(c))
}

// AcceptsUnhealthy reports whether instances that wait for their turn may be unhealthy. That holds
// if the run says so, and once a new version leads that the old one may be unable to follow.
func AcceptsUnhealthy(up *model.Upgrade) bool {
	return slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy) || up.NoReturn != nil && Rule(up, up.Pass) == model.RollbackUntilLeader
}
