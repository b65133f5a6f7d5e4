// Package lists has the operations on slices that package slices lacks.
package lists

import "slices"

// Without returns the elements for which drop is false. It leaves list as it is, which may belong to a cached record.
func Without[S ~[]E, E any](list S, drop func(E) bool) S {
	return slices.DeleteFunc(slices.Clone(list), drop)
}
