// Package membername holds the rule for the names of new members.
package membername

import (
	"fmt"
	"strings"
)

// maxLength is that of a DNS name.
const maxLength = 253

// Check fails for a name that cannot go into a certificate, a log line or a table.
func Check(name string) error {
	unprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if name == "" || len(name) > maxLength || strings.ContainsFunc(name, unprintable) || strings.TrimSpace(name) != name {
		return fmt.Errorf("%.64q: expected 1 to %d printable ASCII characters, without a blank at either end", name, maxLength)
	}
	return nil
}
