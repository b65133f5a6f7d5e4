//go:build fault

package fault

import "strings"

// kind is set by the linker, so all faults share one compilation. The end-to-end tests also
// share one link: they overwrite a placeholder in the binary with a kind, padded with spaces.
var kind string

// Is reports whether this build has a fault.
func Is(which string) bool { return strings.TrimRight(kind, " ") == which }
