package rollout

import (
	"fmt"
	"strings"
)

// This file implements decision tables: rows are tried in order, and the first match determines
// the action. The rows are also printed in the documentation.
//
// Package rollout has its own table type, whose rows lead from phase to phase.

// Row is a row of a table: if Holds is true, Then is the action. Who and When are for the
// documentation.
type Row[Situation any, Action ~string] struct {
	Who   string // "every member", "the leader"
	When  string
	Holds func(Situation) bool
	Then  Action
}

// When returns a Row, so that each fits on one line.
func When[Situation any, Action ~string](who, when string, holds func(Situation) bool, then Action) Row[Situation, Action] {
	return Row[Situation, Action]{Who: who, When: when, Holds: holds, Then: then}
}

// Decide returns the action of the first matching row, or "".
func Decide[Situation any, Action ~string](rows []Row[Situation, Action], s Situation) Action {
	for _, r := range rows {
		if r.Holds(s) {
			return r.Then
		}
	}
	return ""
}

// Markdown renders the rows as a table.
func Markdown[Situation any, Action ~string](rows []Row[Situation, Action]) string {
	var b strings.Builder
	b.WriteString("| who | when | then |\n|---|---|---|\n")
	for _, r := range rows {
		fmt.Fprintf(&b, "| %s | %s | %s |\n", r.Who, r.When, r.Then)
	}
	return b.String()
}
