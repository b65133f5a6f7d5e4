package cluster

import (
	"bytes"

	"github.com/theseusd/theseus/internal/testrig/fault"
	"github.com/theseusd/theseus/store/fsm"
)

// skipsAdmission reports whether entries are appended unchecked. Only builds with FAULT=poison do that.
func skipsAdmission() bool { return fault.Is("poison") }

// encoded returns a command's log entry. With FAULT=poison, a command that contains "poison" gets an encoding
// that no member can apply.
func encoded(c fsm.Command) []byte {
	raw := c.Encode()
	if fault.Is("poison") && bytes.Contains(c.Body, []byte(`"poison"`)) {
		return append([]byte(`{"fault":"poison",`), raw[1:]...)
	}
	return raw
}
