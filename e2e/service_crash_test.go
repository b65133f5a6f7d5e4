package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// loss says what else goes down when a member dies at a crash point.
type loss int

const (
	memberOnly loss = iota
	wholeHost       // its instance and supervisor
	quorum          // the other members, until the dead member's instance is healthy again
)

// killInTurns upgrades the example service once for each crash point, such as
// switch-link:after. The first member to reach the point dies there, and is started again.
func killInTurns(t *testing.T, with loss, points ...string) {
	c, kv := newKV(t, func(p *lab.Plan) { p.Bin = binaries(t, crash100) })
	if with != wholeHost { // a reboot stops an instance regardless of the others, so two may be down at once
		underLoad(t, kv)
	}
	running := "1.0.0"
	for i, point := range points {
		ctx, died := testContext(t), filepath.Join(t.TempDir(), "died")
		for _, m := range c.Members {
			check(t, m.Stop(ctx))
			m.Env = []string{"THESEUS_CRASH=" + point, "THESEUS_CRASH_LOG=" + died}
			check(t, m.Start())
			check(t, m.AwaitReady(ctx))
		}
		check(t, c.AwaitService(ctx, "kv", 3))
		version, fault, outcome := fmt.Sprintf("1.1.%d", i), "", model.OutcomeCompleted
		if strings.HasPrefix(point, "service-fail") || strings.HasPrefix(point, "service-reverted") {
			fault, outcome = "exits", model.OutcomeFailed
		} else {
			running = version
		}
		check(t, c.Staged(ctx, c.Members[0], kvPackage(t, version, fault, "rollback: until-last")))
		options := noProbation
		if point == "service-fail:before" { // the restarted member would wait for a version that exits to become healthy
			options = `{"probation":"0s","healthWait":"3s"}`
		}
		check(t, c.Run(ctx, c.Members[0], options))
		dead := kv.Hosts[awaitDeath(t, kv)]
		switch with {
		case memberOnly:
			check(t, dead.Start())
		case wholeHost:
			check(t, errors.Join(dead.PowerOff(ctx), dead.PowerOn()))
		case quorum:
			restartAlone(t, kv, dead, fault == "")
		}
		if note := must[[]byte](t)(os.ReadFile(died)); !strings.Contains(string(note), point) {
			t.Fatalf("a member died at %q, want %s", note, point)
		}
		endsAs(t, followed(t, c), outcome)
		runsKV(t, kv, running, running, running)
		for _, m := range c.Members {
			check(t, m.AwaitReady(ctx))
		}
		unstageNow(t, c)
	}
}

// newCrashingKV is like newKV, but the first member to reach the crash point dies there.
func newCrashingKV(t *testing.T, point string) (*lab.Cluster, *lab.KV) {
	t.Helper()
	died := filepath.Join(t.TempDir(), "died")
	return newKV(t, func(p *lab.Plan) {
		p.Bin, p.Env = binaries(t, crash100), []string{"THESEUS_CRASH=" + point, "THESEUS_CRASH_LOG=" + died}
	})
}

// awaitDeath returns the index of the first host whose member no longer runs.
func awaitDeath(t *testing.T, kv *lab.KV) (dead int) {
	t.Helper()
	check(t, lab.Until(testContext(t), "a member to die", func() (bool, error) {
		dead = slices.IndexFunc(kv.Hosts, func(h *lab.KVHost) bool { _, runs := h.Daemon(); return !runs })
		return dead >= 0, nil
	}))
	return dead
}

// restartAlone starts a dead member while the other members are down. If the service version is good, the
// member must start its instance without them.
func restartAlone(t *testing.T, kv *lab.KV, dead *lab.KVHost, good bool) {
	ctx, others := testContext(t), lists.Without(kv.Hosts, func(h *lab.KVHost) bool { return h == dead })
	for _, h := range others {
		check(t, h.Kill(ctx))
	}
	check(t, dead.Start())
	check(t, lab.Until(ctx, "the instance on "+dead.Name+" to be healthy", func() (bool, error) {
		_, err := dead.Ask(ctx, "GET", "/health", "")
		return err == nil || !good, err
	}))
	for _, h := range others {
		check(t, h.Start())
	}
}

func TestService_KilledInTurn(t *testing.T) {
	t.Parallel()
	killInTurns(t, memberOnly, "switch-stop:after", "service-fail:after")
}

// The supervisor starts the new version after the reboot, so only the switch's record shows that the start
// command failed.
func TestService_FailedStartSurvivesReboot(t *testing.T) {
	t.Parallel()
	c, kv := newCrashingKV(t, "switch-done:after")
	ctx := testContext(t)
	check(t, c.Staged(ctx, c.Members[0], kvPackage(t, "1.1.0", "start-fails")))
	check(t, c.Run(ctx, c.Members[0], noProbation))
	dead := kv.Hosts[awaitDeath(t, kv)]
	check(t, errors.Join(dead.PowerOff(ctx), dead.PowerOn()))
	endsAs(t, followed(t, c), model.OutcomeFailed, dead.Name+": start ")
	runsKV(t, kv, "1.0.0", "1.0.0", "1.0.0")
}
