package cluster

import (
	"strings"

	"github.com/theseusd/theseus/internal/testrig/fault"
	"github.com/theseusd/theseus/store/fsm"
)

// dropped reports whether a command is acknowledged without being written. Only builds with FAULT=shadow do
// that. Such a build otherwise looks healthy: it passes the self-check, serves requests and joins the
// cluster.
func dropped(c fsm.Command) bool {
	return fault.Is("shadow") &&
		(strings.HasPrefix(string(c.Op), "profile.") || strings.HasPrefix(string(c.Op), "param") || c.Op == fsm.OpCanaryWrite)
}
