package main

import (
	"regexp"
	"slices"
	"strings"
)

// promised are the package client, and the one that has the types in its signatures.
var promised = []string{"client", "model"}

// packageOf finds the package in a change: "./model.Run: removed", "package MODULE/model: removed".
var packageOf = regexp.MustCompile(`^(?:\./|package ` + regexp.QuoteMeta(module) + `/)([\w/]+)[.:]`)

// aside matches what apidiff prints about an object with two changes. It also reports the first one as usual.
var aside = regexp.MustCompile(`^(! second, different message|first: |second: )`)

// breaks returns the lines of an apidiff report that break a promise.
func breaks(report string) (found []string) {
	for line := range strings.Lines(report) {
		change := strings.TrimPrefix(strings.TrimSpace(line), "- ")
		_, what, _ := strings.Cut(change, ": ")
		pkg := packageOf.FindStringSubmatch(change)
		switch {
		case pkg != nil && !slices.Contains(promised, pkg[1]):
		case onlyMoved(what), aside.MatchString(change):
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
