//go:build fault

package fault

import "strings"

// kind is set by the linker, so the code is compiled once for all faults. The end-to-end tests also link only
// once: they overwrite a placeholder in the binary with the fault's name, padded with spaces.
var kind string

// Is reports whether this build has a fault.
func Is(which string) bool { return strings.TrimRight(kind, " ") == which }
