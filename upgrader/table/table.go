// Package table implements decision tables: rows are tried in order, and the first match determines
// the action. The rows are also printed in the documentation.
//
// Package rollout has its own table type, whose rows lead from phase to phase.
package table

import (
	"fmt"
	"strings"
)

// Row is one row: when it holds, Then is done. Who and When are for people.
type Row[Situation any, Action ~string] struct {
	Who   string // "every member", "the leader"
	When  string
	Holds func(Situation) bool
	Then  Action
}

// When makes a row. A table reads best with one of them on a line.
func When[Situation any, Action ~string](who, when string, holds func(Situation) bool, then Action) Row[Situation, Action] {
	return Row[Situation, Action]{Who: who, When: when, Holds: holds, Then: then}
}

// Decide returns what the first row that holds says, and "" when there is nothing to do.
func Decide[Situation any, Action ~string](rows []Row[Situation, Action], s Situation) Action {
	for _, r := range rows {
		if r.Holds(s) {
			return r.Then
		}
	}
	return ""
}

// Markdown draws the rows as people read them.
func Markdown[Situation any, Action ~string](rows []Row[Situation, Action]) string {
	var b strings.Builder
	b.WriteString("| who | when | then |\n|---|---|---|\n")
	for _, r := range rows {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", r.Who, r.When, r.Then)
	}
	return b.String()
}
