package service

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
)

// The code in pass*.go holds the rules for the passes of a run. A pass upgrades one service on its hosts, and a run
// has one pass for each service. The package does no I/O.

// PassOf returns a copy of a run that has only the progress rows and the old and new version of one service. If
// service is "", the copy has one row for each host: a failed row if there is one, else an unfinished one,
// else the first. A run without passes is returned unchanged.
func PassOf(up *model.Upgrade, service string) *model.Upgrade {
	if !kind.Of(up).HasPasses {
		return up
	}
	part := *up
	part.Pass, part.Members = service, rowsOf(up, service)
	if b := up.Archive.Build(service); b != nil && len(part.Members) > 0 {
		part.Archive.Version, part.From = b.Version, LowestVersion(part.Members)
	}
	if up.NoReturn != nil { // any soak or hold ended before the point of no return
		part.Options.Soak, part.Options.Hold = 0, false
	}
	return &part
}

// ShownPass returns the part of a run that reports show: the current pass while hosts take turns, and
// otherwise one row for each host. up may be nil.
func ShownPass(up *model.Upgrade) *model.Upgrade {
	if up != nil && (up.Turn != nil || up.Phase == model.PhaseRolling || up.Phase == model.PhaseReverting) {
		return PassOf(up, up.Pass)
	}
	return PassOf(up, "")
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

// urgency ranks a host's rows, so that PassOf can pick one for each host when service is "".
func urgency(row model.Progress) int {
	switch {
	case row.Step == model.StepFailed, row.Step == model.StepReverted && row.Reason != "":
		return 2
	case row.Step == model.StepDone, row.Step == model.StepSkipped:
		return 0
	}
	return 1
}

// TargetImage returns the image that the instance in a progress row should run.
func TargetImage(up *model.Upgrade, row model.Progress) string {
	return kind.UnitOf(up, row, model.Member{}).Target
}

// LowestVersion returns the lowest version that the instances in the given rows ran before the upgrade.
func LowestVersion(rows []model.Progress) (version string) {
	for _, row := range rows {
		if version == "" || row.From != version && manifest.Lower(row.From, version) {
			version = row.From
		}
	}
	return version
}

// FirstVersion returns the version that a run with these rows starts from. A host that a return has already reached does not count,
// since its version is the lowest.
func FirstVersion(to model.Archive, rows []model.Progress) string {
	moving := slices.DeleteFunc(slices.Clone(rows), func(row model.Progress) bool {
		b := to.Build(row.Service)
		return to.Return && b != nil && row.Image == b.Image
	})
	return cmp.Or(LowestVersion(moving), LowestVersion(rows))
}

// RollbackRule returns the rollback rule for the pass of a service. The rule depends on the versions that its hosts
// ran before the upgrade.
func RollbackRule(up *model.Upgrade, service string) model.RollbackRule {
	b := up.Archive.Build(service)
	if b == nil || !kind.Of(up).HasPackage {
		return model.RollbackAlways
	}
	seen := map[string]bool{} // parsing a version is slow, and most hosts have the same one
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

// StartsAtPoint reports whether a run passes its point of no return in its first turn, and so has no soak.
func StartsAtPoint(up *model.Upgrade) bool {
	return len(up.Archive.Services) > 0 && RollbackRule(up, up.Archive.Services[0].Name) == model.RollbackNever
}

// SoakText returns the end of a sentence about a run's point of no return.
func SoakText(up *model.Upgrade) string {
	if StartsAtPoint(up) {
		return "; there is no soak"
	}
	return "; the soak comes before that step"
}

// HasCommand reports whether the manifest of a service in the upgrade has a command.
func HasCommand(up *model.Upgrade, service string, c manifest.Command) bool {
	b := up.Archive.Build(service)
	return b != nil && slices.Contains(b.Commands, string(c))
}

// AcceptsUnhealthy reports whether instances that wait for their turn may be unhealthy. That is allowed if
// the run's options ignore unhealthy instances. It is also allowed once the service's leader runs a new
// version that the old version may be unable to follow.
func AcceptsUnhealthy(up *model.Upgrade) bool {
	return slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy) || up.NoReturn != nil && RollbackRule(up, up.Pass) == model.RollbackUntilLeader
}
