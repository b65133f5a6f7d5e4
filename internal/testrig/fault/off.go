//go:build !fault

package fault

// Is reports whether this build has a fault.
func Is(string) bool { return false }
