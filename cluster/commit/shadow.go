package commit

import (
	"strings"

	"github.com/theseusd/theseus/internal/fault"
	"github.com/theseusd/theseus/store/fsm"
)

// dropped reports whether a command is acknowledged without being written. Only builds with FAULT=shadow do
// that. They otherwise look healthy: they pass the self-check, serve and join.
func dropped(c fsm.Command) bool {
	return fault.Is("shadow") &&
		(strings.HasPrefix(string(c.Op), "profile.") || strings.HasPrefix(string(c.Op), "param") || c.Op == fsm.OpCanaryWrite)
}
