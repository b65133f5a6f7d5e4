package e2e

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

// supervisor starts a member again whenever it ends, as runit or systemd would.
type supervisor struct {
	end    context.CancelFunc
	done   sync.WaitGroup
	starts int // read it after stop
	err    error
}

func supervise(ctx context.Context, m *lab.Member) *supervisor {
	ctx, end := context.WithCancel(ctx)
	s := &supervisor{end: end}
	s.done.Go(func() {
		tick := time.NewTicker(lab.LookEvery)
		defer tick.Stop()
		var last lab.Process
		for s.err == nil {
			p, runs := m.Daemon()
			if runs {
				last = p
			} else if last.Ended() {
				s.starts++
				s.err = m.Start()
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return s
}

func (s *supervisor) stop() {
	s.end()
	s.done.Wait()
}

// exiting configures m with capabilities, a supervisor to restart it, and a CLI to upgrade.
func exiting(m *lab.Member) error {
	m.Args = append(m.Args, "--restart", "exit", "--cli-path", cliOf(m))
	return setcap(caps)(m)
}

func cliOf(m *lab.Member) string { return filepath.Join(m.Bin(), "theseus") }

func TestSupervisor_ExitAndCLIUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Prepare = exiting })
	ctx := testContext(t)
	before, had := must[lab.Snapshot](t)(c.Look(ctx)), capabilities(t, c)
	supervisors := map[string]*supervisor{}
	for _, m := range c.Members {
		supervisors[m.Name] = supervise(ctx, m)
		t.Cleanup(supervisors[m.Name].stop)
	}

	end := upgradedWith(t, c, fullArchive(t, v110), quick)

	if end.Status != "finished" || !end.Completed {
		t.Errorf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, anyPID)
	after := must[lab.Snapshot](t)(c.Look(ctx))
	for _, m := range c.Members {
		s := supervisors[m.Name]
		s.stop()
		if s.starts != 1 || s.err != nil {
			t.Errorf("%s was started %d times by its supervisor, want once: %v", m.Name, s.starts, s.err)
		}
		if before.Members[m.Name].PID == after.Members[m.Name].PID {
			t.Errorf("%s is the same process", m.Name)
		}
		copyOf(t, cliOf(m), filepath.Join(binaries(t, v110), "theseus"))
		copyOf(t, filepath.Join(m.Bin(), ".theseus.previous"), filepath.Join(binaries(t, v100), "theseus"))
	}
	if diff := cmp.Diff(had, capabilities(t, c)); diff != "" {
		t.Errorf("capabilities are not as before: %s", diff)
	}
	check(t, c.Members[0].Stop(ctx)) // after a clean stop, nothing starts the member again
}

// copyOf checks that two files have the same content.
func copyOf(t *testing.T, path, as string) {
	t.Helper()
	got, want := must[string](t)(lab.FileImage(path)), must[string](t)(lab.FileImage(as))
	if got != want {
		t.Errorf("%s is %s, not %s as %s", path, got, want, as)
	}
}
