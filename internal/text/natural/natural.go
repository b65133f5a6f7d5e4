// Package natural orders and lists names as people expect: n2 before n10, and only the first of many.
//
// The order is for display. Earlier releases order by bytes, so the state machine and the order of turns must not use it.
package natural

import (
	"cmp"
	"slices"
	"strings"
)

// Compare is like strings.Compare, but compares runs of digits by their values. It returns 0 only for equal strings.
func Compare(a, b string) int {
	x, y := a, b
	for x != "" && y != "" {
		m, n := digits(x), digits(y)
		order := cmp.Compare(x[0], y[0])
		if m > 0 && n > 0 {
			order = compareNumbers(x[:m], y[:n])
		}
		if order != 0 {
			return order
		}
		x, y = x[max(m, 1):], y[max(n, 1):]
	}
	return cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(a, b))
}

// Sort sorts names by Compare.
func Sort(names []string) { slices.SortFunc(names, Compare) }

// Sorted returns a sorted copy of names.
func Sorted(names []string) []string { return slices.SortedFunc(slices.Values(names), Compare) }

// digits returns the number of digits with which s begins.
func digits(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }

func compareNumbers(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}
