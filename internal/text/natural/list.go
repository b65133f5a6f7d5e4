package natural

import (
	"fmt"
	"slices"
	"strings"
)

// List joins at most limit items, and counts the others: "a, b and 3 more".
func List(items []string, limit int) string {
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return strings.Join(items[:limit], ", ") + " " + More(len(items)-limit)
}

// First returns at most limit items, and a last one that counts the others.
func First(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(slices.Clone(items[:limit]), More(len(items)-limit))
}

// More counts the items that a list leaves out.
func More(n int) string { return fmt.Sprintf("and %d more", n) }
