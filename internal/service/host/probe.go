package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/scrub"
	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// probes are the commands that probe-timeout limits.
var probes = []manifest.Command{manifest.Healthy, manifest.RunningVersion, manifest.Leader}

// systemdLimit is how long systemd may take to answer in a probe. Tests raise it.
var systemdLimit = 5 * time.Second

// probe runs the probes of a manifest. If the leader command times out or cannot run, the instance counts as
// unhealthy, because a leader must not be stopped as if it were a follower.
func (r runner) probe(ctx context.Context, m manifest.Service) (p Probe) {
	if p, ok := r.probeRecipe(ctx, m); ok {
		return p
	}
	var all sync.WaitGroup
	var leader shell.Outcome
	all.Go(func() { p.Reason = r.run(ctx, m, manifest.Healthy).Failure })
	all.Go(func() {
		version, err := r.runningVersion(ctx, m)
		p.Version, p.NoVersion = version, textOf(err)
	})
	all.Go(func() { leader = r.run(ctx, m, manifest.Leader) })
	all.Wait()
	if p.Leader = m.Commands[manifest.Leader] != "" && leader.Failure == ""; leader.NoAnswer {
		p.Reason = cmp.Or(p.Reason, leader.Failure)
	}
	if p.Version == "" && m.Commands[manifest.RunningVersion] != "" {
		p.NoVersion = cmp.Or(p.NoVersion, "running-version prints nothing")
	}
	p.Healthy = p.Reason == ""
	return p
}

// Probe implements Host. A command that outlasts the deadline of ctx counts as failed.
func (l Local) Probe(ctx context.Context, name string) (Probe, error) {
	s := l.service(name)
	v, err := s.view()
	if err != nil {
		return Probe{}, err
	}
	if p, stopped := v.probeStopped(ctx); stopped {
		return p, nil
	}
	r, err := s.runner(v.RunAs, l.config.Member)
	if err != nil {
		return Probe{}, err
	}
	p := r.probe(ctx, v.current.Manifest)
	if p.Image = v.current.Image; errors.Is(ctx.Err(), context.Canceled) {
		return Probe{}, ctx.Err()
	}
	if v.Unit == "" {
		if !v.current.Registered {
			p.Process, p.Stale = s.oldestProcess(v.current)
		}
		return p, nil
	}
	// systemd is asked last, because a probe may start the service through its socket.
	ctx, u := context.WithoutCancel(ctx), unit.Unit{Name: v.Unit, Timeout: systemdLimit}
	now, err := u.State(ctx)
	if err == nil && len(v.Companions) > 0 && !now.Changing {
		p.Companions, err = u.Trouble(ctx, v.Companions, v.Boot == bootID())
	}
	if p.add(now); now.Active && !v.current.Registered {
		p.Stale, p.Unproven = s.proof(v.current, now)
	}
	return p, err
}

// add completes a probe with the state of the unit.
func (p *Probe) add(now unit.State) {
	p.Process, p.Restarts, p.Starting, p.Down = now.Invocation, now.Restarts, now.Changing, now.Down
	switch {
	case now.Active:
	case p.Healthy:
		p.Healthy, p.Reason = false, now.Description+", although the healthy command succeeds"
	default:
		p.Reason = fmt.Sprintf("%s, and %s", now.Description, p.Reason)
	}
}

// Log implements Host. It ignores lines from before the last switch.
func (l Local) Log(ctx context.Context, name string) (string, error) {
	s := l.service(name)
	v, err := s.view()
	if err != nil || v.Unit == "" {
		return "", err
	}
	r, err := s.runner(v.RunAs, l.config.Member)
	if err != nil {
		return "", err
	}
	u := unitOf(v.current.Manifest)
	now, stateErr := u.State(ctx)
	trouble, err := u.Trouble(ctx, v.Companions, v.Boot == bootID())
	if trouble.Name != "" && now.Active && now.Restarts == 0 {
		u.Name = trouble.Name
	}
	log := strings.TrimSpace(scrub.Output(r.env.Mask(u.Log(ctx, v.Began))))
	if err = errors.Join(stateErr, err); err != nil || log == "" {
		return "", err
	}
	return "the log of " + u.Name + " " + quoteLog(strings.Split(log, "\n")), nil
}

// namesCause matches a line such as the last one of a Python traceback, or the first of a Go panic.
var namesCause = regexp.MustCompile(`^\S*(Error|Exception): |^panic: |\[ERROR\]|(?i)\bfatal\b`)

// quoteLog quotes the last lines of a log, and an earlier one that names a cause.
func quoteLog(lines []string) string {
	end := max(len(lines)-3, 0)
	text := `ends with "` + shell.Excerpt(strings.Join(lines[end:], "\n")) + `"`
	for _, line := range slices.Backward(lines[:end]) {
		if namesCause.MatchString(line) {
			return `has "` + shell.Excerpt(line) + `" and ` + text
		}
	}
	return text
}
