//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/crash"
)

// turnPoints returns every crash point in a service's turn, both before and after its effect.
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
	killInTurns(t, memberOnly, turnPoints()...)
}

func TestService_RebootAtEveryPoint(t *testing.T) {
	t.Parallel()
	killInTurns(t, wholeHost, turnPoints()...)
}

func TestService_NoQuorumAtEveryPoint(t *testing.T) {
	t.Parallel()
	killInTurns(t, quorum, turnPoints()...)
}

// Each command hangs until the manifest's timeout, or fails.
func TestService_BrokenCommands(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	underLoad(t, kv)
	for _, bad := range []struct{ fault, field, reason string }{
		{"start-hangs", "", "start did not end within 20s"},
		{"", "stop: sleep 3600", "the files of kv 1.0.0 are unchanged, and it was started again"},
		{"", "drain: sleep 3600", "kv was not stopped"},
		{"", "check: sleep 3600", "nothing was changed"},
		{"", "hand-over: exit 1", "kv was not stopped"},
	} {
		fields := []string{"timeout: 20s"}
		if bad.field != "" {
			fields = append(fields, bad.field)
		}
		s := upgradedWith(t, c, kvPackage(t, "1.1.0", bad.fault, fields...), `{"probation":"0s","onFailure":"rollback"}`)
		if t.Log(s.Final); s.Status != "failed" || !s.Mentions(bad.reason) {
			t.Errorf("%+v ended %s:\n%s", bad, s.Status, strings.Join(s.Transcript, "\n"))
		}
		runsKV(t, kv, "1.0.0", "1.0.0", "1.0.0")
		unstageNow(t, c)
	}
}
