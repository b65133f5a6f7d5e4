// Package instance runs the commands and probes of a service's manifest, and proves which files its processes run.
package instance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// Runner runs the commands of one service.
type Runner struct {
	service  records.Service
	member   string
	env      shell.Env      // the env file, and the variables that Theseus sets
	fromUnit *seenVariables // the unit's variables that commands were given
	learned  *seenVariables // the unit's secrets, once output had to be shown
	user     shell.User
}

// NewRunner returns the runner for a user; "" is the user of a registered service's unit.
func NewRunner(s records.Service, runAs, member string) (r Runner, err error) {
	if runAs == "" {
		if runAs, err = s.UnitUser(); err != nil {
			return r, host.Refused("%s: %v", s.Name, err)
		}
	}
	if r.user, err = shell.LookupUser(runAs); err != nil {
		return r, host.Refused("%s: %v", s.Name, err)
	}
	if !r.user.Reachable() {
		return r, host.Refused("the commands of %s run as the user %s: run this as root or as that user", s.Name, r.user.Name)
	}
	if r.env, err = ownEnv(s, member); err != nil {
		return r, host.Refused("%s: %v", s.Name, err)
	}
	r.service = s
	r.member = member
	r.fromUnit = &seenVariables{}
	r.learned = &seenVariables{}
	return r, nil
}

// ownEnv returns the service's env file, and the variables that Theseus sets for every command.
func ownEnv(s records.Service, member string) (shell.Env, error) {
	env, err := shell.ReadEnv(s.EnvFile())
	return append(env, "THESEUS_ROOT="+s.Root, "THESEUS_MEMBER="+member, "THESEUS_SERVICE="+s.Name), err
}

// Run runs a command of a manifest. A command that the manifest lacks succeeds.
func (r Runner) Run(ctx context.Context, m manifest.Service, c manifest.Command, env ...string) shell.Outcome {
	if m.Commands[c] == "" {
		return shell.Outcome{}
	}
	if c == manifest.Check || c == manifest.Backup {
		s, err := r.stream(ctx, m, nil, false)
		if err != nil {
			return notRun(string(c), err)
		}
		return s.runOwn(ctx, c, env...)
	}
	base, err := r.environment(ctx, m)
	if err != nil {
		return notRun(string(c), err)
	}
	env = slices.Concat(base, []string{"THESEUS_VERSION=" + m.Version}, env)
	limit := m.Timeout
	if slices.Contains(Probes, c) {
		limit = m.ProbeLimit()
	}
	command := shell.Command{Name: string(c), Line: m.Commands[c], Env: env, User: r.user, Timeout: limit}
	command.Hidden = func() (shell.Env, error) { return r.hidden(ctx, m) }
	return RunCommand(ctx, m, command)
}

// check runs the check command of a tree, which sees that tree at the service's paths.
func (r Runner) check(ctx context.Context, t records.Tree) shell.Outcome {
	s, err := r.Stream(ctx, t)
	if err != nil {
		return notRun(string(manifest.Check), err)
	}
	return s.runOwn(ctx, manifest.Check)
}

// Own gives a file that this process has created to the user of the commands.
func (r Runner) Own(path string) error { return r.user.Own(path) }

// runningVersion returns the first line that running-version prints.
func (r Runner) runningVersion(ctx context.Context, m manifest.Service) (version string, err error) {
	o := r.Run(ctx, m, manifest.RunningVersion)
	if err := o.Err(); err != nil {
		return "", err
	}
	version, _, _ = strings.Cut(strings.TrimSpace(o.Stdout), "\n")
	if version = strings.TrimSpace(version); !IsVersion(version) {
		version, _, _ = strings.Cut(strings.TrimSpace(r.show(ctx, m, o.Stdout)), "\n")
	}
	return shell.Excerpt(version), nil
}

func IsVersion(text string) bool { return manifest.SameVersion(text, text) }

// runnable are the commands that Run accepts. The others belong to a probe, a switch or package backups.
var runnable = []manifest.Command{manifest.Check, manifest.SafeToStop, manifest.Drain, manifest.Undrain, manifest.HandOver,
	manifest.AfterStart, manifest.Prepare, manifest.Unprepare, manifest.Finalize, manifest.Rank}

// Run implements host.Host.
func Run(ctx context.Context, l records.Local, name, image string, c manifest.Command) (host.Result, error) {
	return run(ctx, l, name, image, c)
}

func run(ctx context.Context, l records.Local, name, image string, c manifest.Command, env ...string) (result host.Result, err error) {
	if !slices.Contains(runnable, c) {
		return result, host.Refused("%.64q is not a command that can be run separately: use one of %v", c, runnable)
	}
	s := l.Service(name)
	v, err := s.View()
	if err != nil {
		return result, err
	}
	t, err := s.Usable(v, image)
	if err != nil || t.Manifest.Commands[c] == "" {
		return result, err
	}
	r, err := NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return result, err
	}
	if c == manifest.Drain && recipe.DrainsAtStop(t.Manifest) {
		env = append(env, recipe.StopLaterKey+"=yes")
	}
	var o shell.Outcome
	if c == manifest.Check {
		o = r.check(ctx, t)
	} else {
		o = r.Run(ctx, t.Manifest, c, env...)
	}
	if result.Failure = o.Failure; c == manifest.Rank && o.Failure == "" {
		result.Rank, result.Failure = r.parseRank(ctx, t.Manifest, o.Stdout)
	}
	result.Strands = o.Code == recipe.ExitStrands && recipe.OnlyCalls(t.Manifest, c)
	if result.Failure != "" && errors.Is(ctx.Err(), context.Canceled) {
		err = ctx.Err()
	}
	return result, err
}

func (r Runner) parseRank(ctx context.Context, m manifest.Service, output string) (rank int, failure string) {
	rank, err := strconv.Atoi(strings.TrimSpace(output))
	if err != nil {
		shown := strings.TrimSpace(r.show(ctx, m, output))
		return 0, fmt.Sprintf("rank printed %.60q, which is not an integer: correct the manifest", shown)
	}
	return rank, ""
}
