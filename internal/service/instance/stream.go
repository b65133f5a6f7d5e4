package instance

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// Stream runs command lines of one manifest whose output is read as it comes. All get the same environment, so their
// secrets are known before the first begins.
type Stream struct {
	manifest manifest.Service
	env      shell.Env
	user     shell.User
}

// Stream returns a Stream with the user and the present environment of a manifest's commands.
func (r Runner) Stream(ctx context.Context, m manifest.Service) (Stream, error) {
	env, err := r.environment(ctx, m)
	return Stream{manifest: m, env: append(env, "THESEUS_VERSION="+m.Version), user: r.user}, err
}

// Run runs a command. c.Env is added to the environment.
func (s Stream) Run(ctx context.Context, c shell.Command) shell.Outcome {
	c.Env = slices.Concat(s.env, c.Env)
	c.User = s.user
	return RunCommand(ctx, s.manifest, c)
}

// Secrets returns the values that the output must not show.
func (s Stream) Secrets() []string { return s.env.Secrets() }
