//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/crash"
)

// turnPoints are both sides of every crash point in the turn of a service.
func turnPoints() (all []string) {
	for _, name := range append(crash.TurnPoints(), crash.HostPoints()...) {
		if strings.HasPrefix(name, "service-") || strings.HasPrefix(name, "switch-") {
			all = append(all, name+":before", name+":after")
		}
	}
	return all
}

func TestService_KilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	killInTurns(t, false, turnPoints()...)
}

func TestService_RebootAtEveryPoint(t *testing.T) {
	t.Parallel()
	killInTurns(t, true, turnPoints()...)
}
