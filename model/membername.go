package model

import (
	"fmt"
	"strings"
)

// maxMemberName is the maximum length of a DNS name.
const maxMemberName = 253

// CheckMemberName fails for a name that cannot go into a certificate, a log line or a table.
func CheckMemberName(name string) error {
	unprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if name == "" || len(name) > maxMemberName || strings.ContainsFunc(name, unprintable) || strings.TrimSpace(name) != name {
		return fmt.Errorf("%.64q: expected 1 to %d printable ASCII characters, without a blank at either end", name, maxMemberName)
	}
	return nil
}
