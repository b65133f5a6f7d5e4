package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// killInTurns upgrades the example service once for each crash point, such as
// switch-link:after. The first member to reach the point dies there, and is started again. With
// reboot, its instance and supervisor die with it.
func killInTurns(t *testing.T, reboot bool, points ...string) {
	c, kv := newKV(t, func(p *lab.Plan) { p.Bin = binaries(t, crash100) })
	if !reboot { // a reboot takes an instance down whatever the others do
		underLoad(t, kv)
	}
	running := "1.0.0"
	for i, point := range points {
		ctx, died := within(t), filepath.Join(t.TempDir(), "died")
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
		check(t, c.Run(ctx, c.Members[0], noProbation))
		check(t, lab.Until(ctx, "a member to die at "+point, func() (bool, error) {
			for _, h := range kv.Hosts {
				if _, runs := h.Daemon(); runs {
					continue
				}
				if !reboot {
					return true, h.Start()
				}
				check(t, h.PowerOff(ctx))
				return true, h.PowerOn()
			}
			return false, nil
		}))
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

func TestService_KilledInTurn(t *testing.T) {
	t.Parallel()
	killInTurns(t, false, "switch-stop:after", "service-fail:after")
}

// The survey that allowed a switch is old when its member comes back, and another instance is down by then.
func TestService_AsksAgainAfterCrash(t *testing.T) {
	t.Parallel()
	died := filepath.Join(t.TempDir(), "died")
	c, kv := newKV(t, func(p *lab.Plan) {
		p.Bin, p.Env = binaries(t, crash100), []string{"THESEUS_CRASH=service-leaving:after", "THESEUS_CRASH_LOG=" + died}
	})
	ctx := within(t)
	check(t, c.Staged(ctx, c.Members[0], kvPackage(t, "1.1.0", "")))
	check(t, c.Run(ctx, c.Members[0], noProbation))
	dead := -1
	check(t, lab.Until(ctx, "a member to die", func() (bool, error) {
		dead = slices.IndexFunc(kv.Hosts, func(h *lab.KVHost) bool { _, runs := h.Daemon(); return !runs })
		return dead >= 0, nil
	}))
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
