package instance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// Probes are the commands that probe-timeout limits.
var Probes = []manifest.Command{manifest.Healthy, manifest.RunningVersion, manifest.Leader}

// Probe runs the probes of a manifest. If the leader command times out or cannot run, the instance counts as
// unhealthy, because a leader must not be stopped as if it were a follower.
func (r Runner) Probe(ctx context.Context, m manifest.Service) (p host.Probe) {
	if p, ok := r.probeRecipe(ctx, m); ok {
		return p
	}
	var all sync.WaitGroup
	var leader shell.Outcome
	all.Go(func() { p.Reason = r.Run(ctx, m, manifest.Healthy).Failure })
	all.Go(func() {
		version, err := r.runningVersion(ctx, m)
		p.Version, p.NoVersion = version, host.ErrorText(err)
	})
	all.Go(func() { leader = r.Run(ctx, m, manifest.Leader) })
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

// Probe implements host.Host. A command that outlasts the deadline of ctx counts as failed.
func Probe(ctx context.Context, l records.Local, name string) (host.Probe, error) {
	s := l.Service(name)
	v, err := s.View()
	if err != nil {
		return host.Probe{}, err
	}
	if p, stopped := probeStopped(ctx, s, v); stopped {
		return p, nil
	}
	r, err := NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return host.Probe{}, err
	}
	p := r.Probe(ctx, v.Current.Manifest)
	if p.Image = v.Current.Image; errors.Is(ctx.Err(), context.Canceled) {
		return host.Probe{}, ctx.Err()
	}
	p, err = withProcesses(ctx, s, v, p)
	if err == nil {
		r.addCluster(ctx, s.EnvFile(), v.Current.Manifest, &p)
		r.addPeers(ctx, s.EnvFile(), v.Current.Manifest, &p)
	}
	return p, err
}

// withProcesses completes a probe with the state of the unit and its processes.
func withProcesses(ctx context.Context, s records.Service, v records.View, p host.Probe) (host.Probe, error) {
	if v.Unit == "" {
		if !v.Current.Registered {
			p.Process, p.Stale = oldestProcess(s, v.Current)
		}
		return p, nil
	}
	// systemd is asked last, because a probe may start the service through its socket.
	ctx, u := context.WithoutCancel(ctx), unit.Unit{Name: v.Unit, Timeout: records.SystemdLimit}
	now, err := u.Glance(ctx)
	if err == nil && len(v.Companions) > 0 && !now.Changing {
		p.Companions, err = u.Trouble(ctx, v.Companions, v.Boot == records.BootID())
	}
	if p.AddUnit(now); now.Active && !v.Current.Registered {
		p.Stale, p.Unproven = Proof(s, v.Current, now)
	}
	undisturbed := now.Active && now.Restarts == 0
	if err != nil || undisturbed || now.HostStops {
		return p, err
	}
	ending, err := u.Ending(ctx)
	p.AddEnding(ending)
	if p.StoppedByHand {
		p.Unit = u.Name
	}
	return p, err
}

// Log implements host.Host. It ignores lines from before the last switch. If the service's own unit runs undisturbed, it quotes the
// companion or the recipe's partner that is in trouble.
func Log(ctx context.Context, l records.Local, name string) (none model.LogExcerpt, err error) {
	s := l.Service(name)
	v, err := s.View()
	if err != nil || v.Unit == "" {
		return none, err
	}
	r, err := NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return none, err
	}
	u := records.UnitOf(v.Current.Manifest)
	now, stateErr := u.State(ctx)
	trouble, err := u.Trouble(ctx, v.Companions, v.Boot == records.BootID())
	if partner := recipe.Partner(recipe.Of(v.Current.Manifest), r.env); partner != "" && trouble.Failed == "" && err == nil {
		// A drain stops the partner, so only its failure counts. The setting may be no name that systemd's bus accepts.
		if own, _ := u.Trouble(ctx, []unit.Companion{{Name: partner}}, false); own.Failed != "" {
			trouble = own
		}
	}
	if trouble.Name != "" && now.Active && now.Restarts == 0 {
		u.Name = trouble.Name
	}
	if err := r.learnSecrets(ctx, u); err != nil {
		return none, err
	}
	log := strings.TrimSpace(scrub.Output(r.mask(u.Log(ctx, v.Began))))
	if err = errors.Join(stateErr, err); err != nil || log == "" {
		return none, err
	}
	return excerptOf(u.Name, strings.Split(log, "\n")), nil
}

// excerptOf takes the last lines of a unit's log, and an earlier one that names a cause.
func excerptOf(name string, lines []string) model.LogExcerpt {
	end := max(len(lines)-3, 0)
	excerpt := model.LogExcerpt{Unit: name, End: shell.Excerpt(strings.Join(lines[end:], "\n"))}
	for _, line := range slices.Backward(lines[:end]) {
		if shell.NamesCause(line) {
			excerpt.Cause = shell.Excerpt(line)
			break
		}
	}
	return excerpt
}

// probeStopped returns a fixed probe result for a service that Stop has stopped. The probe commands are not
// run, because they would only time out.
func probeStopped(ctx context.Context, s records.Service, v records.View) (p host.Probe, stopped bool) {
	if !v.Stopped || v.Unit == "" {
		return p, false
	}
	now, err := unit.Unit{Name: v.Unit, Timeout: records.SystemdLimit}.State(ctx)
	reason := "Theseus has stopped it for a patch, reboot or maintenance of its host"
	if s.Held(v.Adoption) {
		reason = "Theseus keeps it stopped for an offline migration"
	}
	return host.Probe{Image: v.Current.Image, Reason: reason, Starting: true}, err == nil && now.Down
}
