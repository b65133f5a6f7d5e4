package patch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Package fsm applies the log by these rules, so a change of their results needs a new protocol level.

// EntriesAmong returns those of the cluster's entries that a run has made, or that are about its suspects or the packages
// that it has left out.
func EntriesAmong(up *model.Upgrade, all []model.Withheld) (own []model.Withheld) {
	names := map[string]bool{}
	for _, row := range up.Members {
		if row.Host == nil {
			continue
		}
		for _, name := range unwanted(row) {
			bare, _, _ := strings.Cut(name, ":")
			names[bare] = true
			names[cmp.Or(row.Host.Sources[name], row.Host.Sources[bare], bare)] = true
		}
	}
	for _, entry := range all {
		made := entry.Run != "" && entry.Run == up.ID
		if made || names[entry.Package] || names[entry.Source] {
			own = append(own, entry)
		}
	}
	return own
}

// unwanted names the packages that a host was not allowed to install, and the suspects of its failure.
func unwanted(row model.Progress) []string {
	names := slices.Clone(row.Host.Withheld)
	for _, u := range row.Host.NotAdmitted {
		names = append(names, u.Packages...)
	}
	if row.Step != model.StepFailed {
		return names
	}
	for _, one := range Suspects(*row.Host) {
		names = append(names, one.Name)
	}
	return names
}
