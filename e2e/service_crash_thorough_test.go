//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// A member crashes after it has found that its instance may stop. By the time it restarts, another instance
// is down, so it must check again.
func TestService_RechecksSafetyAfterCrash(t *testing.T) {
	t.Parallel()
	c, kv := newCrashingKV(t, "service-leaving:after")
	ctx := testContext(t)
	check(t, c.Staged(ctx, c.Members[0], kvPackage(t, "1.1.0", "")))
	check(t, c.Run(ctx, c.Members[0], noProbation))
	dead := awaitDeath(t, kv)
	holder, other := kv.Hosts[dead], kv.Hosts[(dead+1)%3]
	check(t, other.Command(ctx, "stop"))
	check(t, holder.Start())
	s := statusWhen(t, c, other.Member, "the turn to go on", func(s lab.Status) bool {
		return s.Mentions(holder.Name+": waiting") || s.Mentions(holder.Name+": probation")
	})
	if got := kv.Versions(ctx)[dead]; got != "1.0.0" {
		t.Fatalf("%s runs %s while the instance on %s is down:\n%s", holder.Name, got, other.Name, strings.Join(s.Transcript, "\n"))
	}
	check(t, other.Command(ctx, "start"))
	endsAs(t, followed(t, c), model.OutcomeCompleted)
}
