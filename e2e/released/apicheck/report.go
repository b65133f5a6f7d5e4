package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/e2e/released"
)

// promised are the package client, and the one that has the types in its signatures.
var promised = []string{"client", "model"}

// contradictions lists, by release name, the incompatible changes that a later release already made. They are
// accepted, because the later release takes precedence.
var contradictions = map[string][]string{
	"87bf390": {
		"./client.(*Client).Check: changed from func(context.Context, any) error to func(context.Context, RunOptions, any) error",
		"./client.(*Client).Unstage: changed from func(context.Context) (bool, error) to func(context.Context) (" + module + "/model.Unstaged, error)",
		"./client.Node: old is comparable, new is not",
		"./model.Backup: old is comparable, new is not",
		"./model.JobMigration: old is comparable, new is not",
	},
}

// packageOf finds the package in a change: "./model.Staged: removed", "package MODULE/model: removed".
var packageOf = regexp.MustCompile(`^(?:\./|package ` + regexp.QuoteMeta(module) + `/)([\w/]+)[.:]`)

// breaks returns the lines of an apidiff report that break compatibility with release r.
func breaks(r released.Release, report string) (found []string) {
	for line := range strings.Lines(report) {
		change := strings.TrimPrefix(strings.TrimSpace(line), "- ")
		_, what, _ := strings.Cut(change, ": ")
		pkg := packageOf.FindStringSubmatch(change)
		switch {
		case pkg != nil && !slices.Contains(promised, pkg[1]):
		case slices.Contains(contradictions[r.Name()], change), onlyMoved(what):
		default:
			found = append(found, change)
		}
	}
	return found
}

// privateFolder matches the path of a package below an internal folder, up to the package's own name.
var privateFolder = regexp.MustCompile(regexp.QuoteMeta(module) + `/(\w+/)*internal/(\w+/)*`)

// onlyMoved reports whether two signatures differ only in the folders of private packages, which no program can name.
func onlyMoved(change string) bool {
	from, to, _ := strings.Cut(strings.TrimPrefix(change, "changed from "), " to ")
	return from != to && privateFolder.ReplaceAllString(from, "internal/") == privateFolder.ReplaceAllString(to, "internal/")
}
