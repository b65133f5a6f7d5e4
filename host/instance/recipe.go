package instance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// RunCommand runs a command of a manifest. If the command calls `theseus recipe`, the recipe is also given the
// settings of the service's unit.
func RunCommand(ctx context.Context, m manifest.Service, c shell.Command) shell.Outcome {
	if !strings.Contains(c.Line, recipe.Call) {
		return shell.Run(ctx, c)
	}
	cli, err := FindCLI()
	launch := recipe.Launch{}
	if err == nil && m.Unit != "" {
		var command unit.Command
		command, err = unit.Unit{Name: m.Unit, Timeout: c.Timeout}.Command(ctx)
		launch = launchOf(command)
	}
	if err != nil {
		return notRun(c.Name, err)
	}
	launch.Limit, launch.CallLimit = c.Timeout, m.ProbeLimit()
	encoded, _ := json.Marshal(launch) // cannot fail: launch has only strings and numbers
	c.Env = append(slices.Clip(c.Env), recipe.LaunchKey+"="+string(encoded))
	c.Line, c.Args, c.Wordy = `cli=$1; shift; theseus() { "$cli" "$@"; }; `+c.Line, []string{cli}, true
	o := shell.Run(ctx, c)
	if strings.Contains(o.Failure, cli+": Permission denied") {
		o.Failure += "; that user must be able to run theseus: install it in /usr/local/bin"
	}
	return o
}

// FindCLI returns the path of theseus: the one beside this program, or else the one on PATH. An unprivileged
// member may be able to replace the CLI, so root accepts only a CLI that is as well protected from writes as this
// program.
func FindCLI() (string, error) {
	self, _ := os.Executable()
	beside := filepath.Join(filepath.Dir(self), "theseus")
	if info, err := os.Lstat(beside); err == nil && info.Mode().IsRegular() && info.Mode()&0o022 == 0 {
		if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner == 0 || os.Geteuid() != 0 || beside == self {
			return beside, nil
		}
	}
	path, err := exec.LookPath("theseus")
	if err != nil {
		return "", errors.New("the recipe needs the program theseus, which is not on PATH: install it in /usr/local/bin")
	}
	if os.Geteuid() == 0 {
		err = disk.CheckProtected("", path)
	}
	return path, err
}

// launchOf describes how a unit starts its service, for a recipe. It skips env files that it cannot read. A recipe
// reports where each of its settings came from.
func launchOf(c unit.Command) recipe.Launch {
	l := recipe.Launch{Unit: c.Unit, Next: recipe.Process{Env: c.Env, Dir: cmp.Or(strings.TrimLeft(c.Dir, "!-"), "/")}}
	if c.MainPID > 0 {
		l.Running = recipe.ProcessOf(c.MainPID)
	}
	for _, pattern := range c.EnvFiles {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			env, _ := shell.ReadUnitEnv(file)
			l.Next.Env = append(l.Next.Env, env...)
		}
	}
	l.Next.Args = expand(c.Args, l.Next.Getenv)
	return l
}

var (
	wholeVariable = lazyregexp.New(`^\$\w+$`)
	innerVariable = lazyregexp.New(`\$\$|\$\{\w+\}`)
	quotedWord    = lazyregexp.New(`"[^"]*"|'[^']*'|\S+`)
)

// expand replaces variables as systemd does: a word $NAME is split into words, and ${NAME} is not.
func expand(args []string, getenv func(string) string) (words []string) {
	for _, arg := range args {
		if !wholeVariable.MatchString(arg) {
			words = append(words, innerVariable.ReplaceAllStringFunc(arg, func(v string) string {
				if v == "$$" {
					return "$"
				}
				return getenv(v[2 : len(v)-1])
			}))
			continue
		}
		for _, word := range quotedWord.FindAllString(getenv(arg[1:]), -1) {
			if last := len(word) - 1; last > 0 && word[0] == word[last] && strings.Contains(`"'`, word[:1]) {
				word = word[1:last]
			}
			words = append(words, word)
		}
	}
	return words
}

// RunningUnits returns the command line and environment with which each running systemd service of this host was
// started.
func RunningUnits(ctx context.Context) (all []recipe.Launch, err error) {
	commands, err := unit.Running(ctx)
	for _, c := range commands {
		all = append(all, launchOf(c))
	}
	return all, err
}

// recipeCall returns "theseus recipe NAME" if the manifest's healthy command is that of a recipe.
func recipeCall(m manifest.Service) (call string, ok bool) {
	call, ok = strings.CutSuffix(m.Commands[manifest.Healthy], " "+string(manifest.Healthy))
	return call, ok && strings.HasPrefix(call, recipe.Call) && len(strings.Fields(call)) == 3
}

// probeRecipe runs the probes in one process and over one connection, if all of them are those of a recipe.
func (r Runner) probeRecipe(ctx context.Context, m manifest.Service) (p host.Probe, ok bool) {
	call, ok := recipeCall(m)
	is := func(c manifest.Command) bool { return m.Commands[c] == call+" "+string(c) }
	if !ok || !is(manifest.RunningVersion) || !is(manifest.Leader) && m.Commands[manifest.Leader] != "" {
		return p, false
	}
	leads := is(manifest.Leader)
	m.Commands = map[manifest.Command]string{manifest.Healthy: call + " " + recipe.Probe}
	o := r.Run(ctx, m, manifest.Healthy)
	var answer recipe.Answer
	if o.Failure == "" && json.Unmarshal([]byte(o.Stdout), &answer) != nil {
		printed := shell.Excerpt(r.show(ctx, m, o.Stdout))
		o.Failure = fmt.Sprintf("healthy printed %q: install the program theseus of this release", printed)
	} else if answer.Unhealthy != "" {
		o.Failure = "healthy failed: " + r.show(ctx, m, answer.Unhealthy)
	}
	p = host.Probe{Healthy: o.Failure == "", Reason: o.Failure, Version: shell.Excerpt(answer.Version), Leader: leads && answer.Leader}
	p.Syncing = answer.Syncing
	p.Full = answer.Full
	if p.Version == "" {
		p.NoVersion = cmp.Or(o.Failure, "running-version prints nothing")
	}
	return p, true
}
