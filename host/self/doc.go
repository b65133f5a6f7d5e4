// Package self replaces the files of Theseus that belong to root: the root helper, the CLI and the units.
//
// The running helper verifies a package, unpacks it into WorkDir, tries the new programs, and records a Plan (begin.go).
// A copy of that same helper then carries the plan out in an enabled unit, which a boot starts again (finish.go).
package self
