package instance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// This file gives a manifest's commands the environment of the service's unit.

// environment returns the variables for a command of m. The service's env file overrides the unit's variables.
// It asks systemd each time, because a start or an operator may have written the unit's files since the last command.
func (r Runner) environment(ctx context.Context, m manifest.Service) (shell.Env, error) {
	if !m.UnitEnvironment {
		return slices.Clip(r.env), nil
	}
	u := unitNamed(m.Unit)
	sources, err := u.Environment(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkWriters(ctx, u, sources.Files); err != nil {
		return nil, err
	}
	env, err := compile(sources)
	if err != nil {
		return nil, fmt.Errorf("EnvironmentFile= of %s: %w", m.Unit, err)
	}
	r.fromUnit.add(env)
	return slices.Concat(env, r.env), nil
}

// notRun is the outcome of a command whose environment is unknown.
func notRun(name string, err error) shell.Outcome {
	return shell.Outcome{Failure: fmt.Sprintf("%s could not be run: %v", name, err), NoAnswer: true}
}

// checkWriters refuses files that the service may be able to change, unless the commands run as its user. With
// PATH or LD_PRELOAD, the service could otherwise run its own code as the commands' user.
func (r Runner) checkWriters(ctx context.Context, u unit.Unit, files []unit.EnvironmentFile) error {
	if len(files) == 0 {
		return nil
	}
	name, err := u.User(ctx)
	if err != nil {
		return err
	}
	if own, err := shell.LookupUser(name); err == nil && own.Name == r.user.Name {
		return nil
	}
	for _, f := range files {
		for _, path := range matches(f.Pattern) {
			if err := disk.CheckProtected("", path); err != nil {
				return fmt.Errorf("the commands run as %s with the EnvironmentFile= of %s, and %w", r.user.Name, u.Name, err)
			}
		}
	}
	return nil
}

// compile combines the sources of a unit's environment as systemd does. With an error, it returns the variables of
// the other sources.
func compile(sources unit.Environment) (env shell.Env, err error) {
	all := slices.Clone(sources.Variables)
	for _, f := range sources.Files {
		more, readErr := readMatches(f)
		all = append(all, more...)
		if err == nil {
			err = readErr
		}
	}
	seen := map[string]bool{}
	for _, pair := range slices.Backward(all) {
		key, _, _ := strings.Cut(pair, "=")
		unset := slices.Contains(sources.Unset, key) || slices.Contains(sources.Unset, pair)
		if !seen[key] && !unset {
			env = append(env, pair)
		}
		seen[key] = true
	}
	slices.Reverse(env)
	return env, err
}

// readMatches reads the files of one EnvironmentFile= setting. Like systemd, it skips an optional file that is
// missing or invalid. It does not skip one that this user may not read, because systemd can read that.
func readMatches(f unit.EnvironmentFile) (env shell.Env, err error) {
	paths := matches(f.Pattern)
	if len(paths) == 0 {
		if _, err := os.Stat(f.Pattern); errors.Is(err, fs.ErrPermission) {
			return nil, fmt.Errorf("%w: run this as root", err)
		}
		if !f.Optional {
			return nil, fmt.Errorf("%s is missing: create it, or mark it as optional with a leading -", f.Pattern)
		}
	}
	var marked error
	for _, path := range paths {
		more, err := shell.ReadUnitEnv(path)
		switch {
		case errors.Is(err, fs.ErrPermission):
			return env, fmt.Errorf("%w: run this as root", err)
		case errors.Is(err, shell.ErrByteOrderMark):
			// systemd does not skip this file. Read on, since the secrets of the later ones must be masked too.
			marked = err
		case err != nil && !f.Optional:
			return env, err
		}
		env = append(env, more...)
	}
	return env, marked
}

// matches returns the existing files that a pattern names. As in glob(3), a wildcard does not match a leading dot.
func matches(pattern string) (paths []string) {
	all, _ := filepath.Glob(strings.ReplaceAll(pattern, "[!", "[^")) // a malformed pattern matches nothing
	hidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	for _, path := range all {
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			continue // a dangling link
		}
		if hidden(pattern) || !hidden(path) {
			paths = append(paths, path)
		}
	}
	return paths
}
