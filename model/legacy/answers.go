package legacy

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file reads the answers of members and root helpers that run an earlier release.

// UnknownField reports whether a member has refused a request because it does not know one of its fields.
func UnknownField(message string) bool { return strings.Contains(message, "unknown field") }

var manifestField = lazyregexp.New(`manifest\.yaml, line \d+, (field "[a-z-]+")`)

// UnreadField returns the manifest field for which a root helper has refused a package, as in `field "version"`,
// or "".
func UnreadField(message string) string {
	if m := manifestField.FindStringSubmatch(message); m != nil {
		return m[1]
	}
	return ""
}
