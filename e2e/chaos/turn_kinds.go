package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// The versions that each process must start in a run, beginning with its first start.
var (
	restartPath = []string{"1.0.0", "1.0.0"}
	hopsPath    = []string{"1.0.0", "1.1.0", "1.2.0"}
)

// turnKinds returns the kinds that are judged by the file of events.
func turnKinds() []kind {
	return []kind{
		{"restart", 4, drawRestart},
		{"hops", 3, drawHops},
		{"wave", 4, drawWave},
		{"service-restart", 4, drawServiceRestart},
		{"service-hops", 3, drawServiceHops},
		{"service-wave", 4, drawServiceWave},
	}
}

func drawRestart(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	s.next, s.prepare, s.members = s.old, installHooks, size+r.IntN(2)
	s.drawTurns(r, restartPath, "system", "restart")
}

func drawHops(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	s.next.Version, s.prepare, s.before = hopsPath[2], installHooks, publishCatalog
	s.drawTurns(r, hopsPath, "system", "upgrade", "--to", hopsPath[2], "--yes", drawProbation(r), drawSoak(r))
}

func drawServiceRestart(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	if s.ofService(); r.IntN(2) == 0 {
		s.inWaves()
	}
	s.drawTurns(r, restartPath, "service", "restart", "kv", drawProbation(r))
}

func drawServiceHops(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	s.ofService()
	s.before = publishCatalog
	s.drawTurns(r, hopsPath, "system", "upgrade", "--to", hopsPath[2], "--service", "kv", "--yes", drawProbation(r), drawSoak(r))
}

// drawWave has four observers: the canary, a wave of two, and one that would exceed the limit.
func drawWave(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	s.members, s.limit = maxSize, 2
	s.prepare = installHooks
	s.options = strings.Replace(s.options, "}", `,"maxUnavailable":2}`, 1)
	s.drawTurns(r, []string{s.old.Version, s.next.Version})
	s.drawRollback(r)
}

func drawServiceWave(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	s.ofService()
	s.inWaves()
	s.drawTurns(r, []string{kvOld, kvNew})
	s.drawRollback(r)
}

// drawRollback requests a rollback, which goes in waves too, in a third of the runs.
func (s *scenario) drawRollback(r *rand.Rand) {
	if r.IntN(3) == 0 {
		at := moment{event: 3 + r.IntN(6)}
		s.injectors = append(s.injectors, sendRequest(at, r.IntN(size), "POST", rollbackPath))
		s.what += "; rollback " + at.String()
	}
}

// inWaves allows two of five instances to be down. With three hosts no wave could exceed that limit, because
// the first host goes alone.
func (s *scenario) inWaves() { s.members, s.limit = 5, 2 }

func drawProbation(r *rand.Rand) string { return fmt.Sprintf("--probation=%ds", r.IntN(2)) }
func drawSoak(r *rand.Rand) string      { return fmt.Sprintf("--soak=%ds", r.IntN(2)) }

// drawTurns draws up to three faults, which never overlap. Without a command, the run is an upgrade through the API.
func (s *scenario) drawTurns(r *rand.Rand, path []string, command ...string) {
	s.turns = &turns{path: path, command: command, killCLI: make(chan struct{}), kills: map[string]int{}}
	var faults []injector
	var words []string
	for _, event := range slices.Sorted(slices.Values(r.Perm(2 * s.members * (len(path) - 1))[:1+r.IntN(3)])) {
		at := moment{event: event, after: between(r, 0, one(r, []time.Duration{100, 500, 1500})*time.Millisecond)}
		what, fault := s.drawTurnFault(r)
		words = append(words, what+", "+at.String())
		faults = append(faults, func(ctx context.Context, t *clusterRun) error {
			if !at.await(ctx, t) {
				return nil
			}
			t.turns.mu.Lock()
			defer t.turns.mu.Unlock()
			if ctx.Err() != nil { // the run ended during another fault
				return nil
			}
			t.turns.faults++
			return fault(ctx, t)
		})
	}
	s.injectors, s.what = faults, fmt.Sprintf("%d members: %s", s.members, strings.Join(words, "; "))
}

func (s *scenario) drawTurnFault(r *rand.Rand) (what string, fault injector) {
	w := memberRole{holds: r.IntN(3) == 0, leads: r.IntN(2) == 0, nth: r.IntN(s.members - 1)}
	length := between(r, 200*time.Millisecond, 7*time.Second)
	switch sort := r.IntN(5); {
	case sort == 0:
		return fmt.Sprintf("freeze %s for %s", w, length), freeze(moment{}, w, length)
	case sort == 1:
		c := one(r, cuts())
		return fmt.Sprintf("cut %s %s for %s", w, c, length), partition(moment{}, w, c, length)
	case sort == 2 && s.turns.command != nil:
		return "kill the CLI", killCLI
	}
	return fmt.Sprintf("kill %s for %s", w, length), func(ctx context.Context, t *clusterRun) error {
		m := w.find(ctx, t)
		t.turns.kills[m.Name]++
		return kill(moment{}, []int{t.net.of(m)}, true, length)(ctx, t)
	}
}

// killCLI kills the command, if it is running.
func killCLI(_ context.Context, t *clusterRun) error {
	select {
	case t.turns.killCLI <- struct{}{}:
	default:
	}
	return nil
}

// publishCatalog builds a catalog with a package for each hop, and adds it to the command.
func publishCatalog(ctx context.Context, t *clusterRun) error {
	cli, key, err := t.artifacts.tools(ctx)
	if err != nil {
		return err
	}
	dir := filepath.Join(t.dir, "catalog")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	for i, version := range hopsPath[1:] {
		var file string
		if t.service != nil {
			file, err = t.servicePackage(ctx, version, "", fmt.Sprintf(`from: "1.%d.x"`, i))
		} else {
			file, err = t.pack(ctx, lab.Build{Version: version, Tags: t.next.Tags})
		}
		if err == nil {
			err = os.Link(file, filepath.Join(dir, version+".zip"))
		}
		if err != nil {
			return err
		}
	}
	t.turns.command = append(t.turns.command, "--catalog", dir, "--trusted-key", key+".pub")
	_, err = lab.Output(ctx, "", nil, cli, "catalog", "build", dir, "--key", key)
	return err
}
