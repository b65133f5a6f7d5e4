// Package pass presents an upgrade of services in the terms of an upgrade of theseusd, so that
// the same tables and reports serve both. It is pure.
package pass

import (
	"slices"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// View returns a copy of an upgrade of services with one row for each host, and those hosts as
// members whose Version and Image are those of their instances. A member's Platform is its id,
// which is also its key in the copy's Archive.Images: a restart has another image on each host.
//
// The rows are those of the service named. Without a name, each host has its first row that is
// not finished, or else its first.
func View(up *model.Upgrade, members map[string]model.Member, service string) (*model.Upgrade, map[string]model.Member) {
	view := *up
	view.Pass, view.Members, view.Archive.Images = service, rowsOf(up, service), map[string]string{}
	if b := up.Archive.Build(service); b != nil && len(view.Members) > 0 {
		view.Archive.Version, view.From = b.Version, Lowest(view.Members)
	}
	if up.NoReturn != nil { // the soak or the hold came before that point
		view.Options.Soak, view.Options.Hold = 0, false
	}
	hosts := make(map[string]model.Member, len(view.Members))
	for _, row := range view.Members {
		m, target := members[row.ID], Target(up, row)
		m.Version, m.Image, m.Platform, m.Verdict, m.Issues = "", "", row.ID, nil, nil
		if in := m.Instance(row.Service); in != nil {
			m.Version, m.Image = in.Version, in.Image
		}
		if m.Image == target {
			m.Version = view.Archive.Version
		}
		hosts[row.ID], view.Archive.Images[row.ID] = m, target
	}
	return &view, hosts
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

// urgency ranks the rows of one host for the view without a service.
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
	if b := up.Archive.Build(row.Service); b != nil && !up.Archive.Restart {
		return b.Image
	}
	return row.Image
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
	if b == nil || up.Archive.Restart {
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
