package service

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
)

// Finalizes reports whether the completion of a run includes a service's finalize command.
func Finalizes(up *model.Upgrade, service string) bool {
	return kind.Of(up).HasPackage && HasCommand(up, service, manifest.Finalize) &&
		slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.Service == service })
}

// Unfinalized returns the first service whose finalize command is still to run, or "".
func Unfinalized(up *model.Upgrade) string {
	for _, b := range up.Archive.Services {
		if Finalizes(up, b.Name) && (up.Finalize == nil || !slices.Contains(up.Finalize.Done, b.Name)) {
			return b.Name
		}
	}
	return ""
}

// FinalizeText describes the point of no return that a service's finalize command sets. The state machine writes
// it into records.
func FinalizeText(up *model.Upgrade, service string) string {
	return service + " " + up.Archive.Build(service).Version + " cannot be rolled back once the completion runs its finalize command"
}
