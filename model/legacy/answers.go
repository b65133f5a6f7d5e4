package legacy

import (
	"strings"
)

// This file reads the answers of members and root helpers that run an earlier release.

// UnknownField reports whether a member has refused a request because it does not know one of its fields.
func UnknownField(message string) bool { return strings.Contains(message, "unknown field") }
