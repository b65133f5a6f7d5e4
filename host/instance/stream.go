package instance

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// Stream runs the command lines of one manifest that handle the service's data, in the way that its unit runs. All get
// the same environment, so their secrets are known before the first begins, and their output can be read as it comes.
type Stream struct {
	manifest manifest.Service
	env      shell.Env
	hidden   shell.Env // the unit's secrets
	user     shell.User
	setting  child.Setting
}

// Stream returns a Stream whose commands see the release of a tree at the service's own paths.
func (r Runner) Stream(ctx context.Context, t records.Tree) (Stream, error) {
	return r.releaseStream(ctx, t, false)
}

// releaseStream is Stream. With rehearse, the commands miss what a stop of the unit would take away.
func (r Runner) releaseStream(ctx context.Context, t records.Tree, rehearse bool) (Stream, error) {
	view, err := releaseView(r.service, t)
	if err != nil {
		return Stream{}, err
	}
	s, err := r.stream(ctx, t.Manifest, view, rehearse)
	if err != nil {
		return s, err
	}
	old, err := oldFiles(r.service, t)
	s.env = append(s.env, "THESEUS_NEW="+r.service.FilesOf(t), "THESEUS_OLD="+old)
	return s, err
}

// stream returns a Stream whose commands have a view. The env files and credentials are read in that view too.
func (r Runner) stream(ctx context.Context, m manifest.Service, view child.View, rehearse bool) (Stream, error) {
	s := Stream{manifest: m, user: r.user, setting: child.Setting{View: view}}
	err := view.Do(func() (err error) {
		if len(view) > 0 {
			if r.env, err = ownEnv(r.service, r.member); err != nil {
				return err
			}
		}
		if s.env, err = r.environment(ctx, m); err != nil {
			return err
		}
		s.env = append(s.env, "THESEUS_VERSION="+m.Version)
		if m.Unit == "" {
			return nil
		}
		return r.imitateUnit(ctx, &s, rehearse)
	})
	return s, err
}

// Run runs a command. c.Env is added to the environment.
func (s Stream) Run(ctx context.Context, c shell.Command) shell.Outcome {
	c.Env = slices.Concat(s.env, c.Env)
	c.User = s.user
	c.Setting = s.setting
	c.Hidden = func() (shell.Env, error) { return s.hidden, nil }
	return RunCommand(ctx, s.manifest, c)
}

// runOwn runs the manifest's own check or backup.
func (s Stream) runOwn(ctx context.Context, c manifest.Command, env ...string) shell.Outcome {
	m := s.manifest
	command := shell.Command{Name: string(c), Line: m.Commands[c], Env: env, Timeout: m.Timeout}
	command.Private = c == manifest.Backup || len(m.Migrations) > 0
	return s.Run(ctx, command)
}

// Secrets returns the values that the output must not show.
func (s Stream) Secrets() []string { return slices.Concat(s.hidden, s.env).Secrets() }
