package instance

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// This file masks the secrets of a service. Those of its unit count even if the commands do not get them, because a
// script can read the unit's files itself.

// unitSecrets returns the variables, credentials and arguments of a unit, for masking.
func unitSecrets(ctx context.Context, u unit.Unit, e unit.Execution) (shell.Env, error) {
	sources, err := u.Environment(ctx)
	if err != nil {
		return nil, err
	}
	all := shell.Env(sources.Variables) // also those that a file overrides
	for _, f := range sources.Files {
		env, _ := readMatches(f) // a missing file is a common reason for a failure
		all = append(all, env...)
	}
	for _, value := range e.Credentials.Plain(ctx) {
		all = append(all, shell.SecretsOfFile(value)...)
	}
	for _, arg := range e.Args {
		all = append(all, "ARGUMENT="+arg)
	}
	return all, nil
}

// learnSecrets makes mask cover the secrets of a unit.
func (r Runner) learnSecrets(ctx context.Context, u unit.Unit) error {
	if !strings.HasSuffix(u.Name, ".service") {
		return nil // a service may have no unit, and a companion may be a socket or a target
	}
	e, err := u.Execution(ctx)
	if err != nil {
		return err
	}
	secrets, err := unitSecrets(ctx, u, e)
	r.learned.add(secrets)
	return err
}

// hidden returns the secrets of a manifest's unit. Only output that will be shown is worth these questions to systemd.
func (r Runner) hidden(ctx context.Context, m manifest.Service) (shell.Env, error) {
	err := r.learnSecrets(context.WithoutCancel(ctx), unitNamed(m.Unit)) // a command that timed out has output too
	return r.learned.all(), err
}

// mask replaces the secrets that this runner knows.
func (r Runner) mask(text string) string {
	return slices.Concat(r.learned.all(), r.given()).Mask(text)
}

// given returns the variables that this runner's commands have had.
func (r Runner) given() shell.Env { return slices.Concat(r.fromUnit.all(), r.env) }

// show returns output of a manifest's command, without the secrets of the service and its unit.
func (r Runner) show(ctx context.Context, m manifest.Service, output string) string {
	if strings.TrimSpace(output) == "" {
		return output
	}
	if _, err := r.hidden(ctx, m); err != nil {
		return shell.Withheld(err)
	}
	return r.mask(output)
}

// seenVariables collects the unit's variables that are known so far. A nil one is empty, and stays so.
type seenVariables struct {
	mu  sync.Mutex
	env shell.Env
}

func (s *seenVariables) add(env shell.Env) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, pair := range env {
		if !slices.Contains(s.env, pair) {
			s.env = append(s.env, pair)
		}
	}
}

func (s *seenVariables) all() shell.Env {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.env)
}
