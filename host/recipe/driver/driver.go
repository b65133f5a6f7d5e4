// Package driver runs `theseus recipe NAME COMMAND`, which the manifests of the recipes call. Each package
// below it talks to one kind of service. A command runs as the manifest's user, in a process of its own.
package driver

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is the code for one service of a recipe.
type Driver struct {
	// Name is the service's name in the recipe.
	Name string
	// Starts reports whether a running unit is an instance of the service. It is nil if units cannot be recognised.
	Starts func(recipe.Launch) bool
	// Managed, if not nil, reports whether another of the host's units controls the instance of a unit.
	Managed func(l recipe.Launch, units []recipe.Launch) bool
	// Shares says that the recipe's own unit may also run without this service, so that Starts decides for it too.
	Shares bool
	// Adapt, if not nil, rewrites the recipe for the unit that runs the service on this host.
	Adapt func(recipe string, l recipe.Launch) string
	// Needs, if not nil, returns the recipes of the services that the instance of a unit depends on.
	Needs func(recipe.Launch) []string
	// Addresses are the keys of the env file that must lead to this host.
	Addresses []string
	// Probe answers healthy, running-version and leader. It returns an error if the instance is unhealthy,
	// and as much of the state as it knows.
	Probe func(context.Context, *Instance) (State, error)
	// Clients returns the client checks of the instance. They must change no data, and present no password that is known to be wrong.
	Clients func(context.Context, *Instance) ([]Attempt, error)
	// Full, if not nil, reports whether an error of Probe or of a client check is the answer of a server at one of its limits.
	Full func(error) bool
	// Cluster, if not nil, returns the name or ID of the instance's cluster. Two members of one cluster must never
	// get different answers, so in doubt it returns an error.
	Cluster func(context.Context, *Instance) (string, error)
	// Peers, if not nil, returns the host names or addresses that the instance lists for its cluster.
	Peers func(context.Context, *Instance) ([]string, error)
	// CanStop, if not nil, is the part of safe-to-stop that ALLOW_OUTAGE does not waive.
	CanStop func(context.Context, *Instance) error
	// Commands are the other commands.
	Commands map[manifest.Command]func(context.Context, *Instance) error
}

// State is the result of a probe.
type State struct {
	Version string // "" if the instance did not answer
	Leader  bool
}

// Exit codes besides 0.
const (
	exitNo      = 1
	exitUnknown = 126 // Theseus does not take this for an answer
)

// ErrStrands makes a command end with recipe.ExitStrands.
var ErrStrands = errors.New("each possible successor is too new")

// Main runs a command of a driver, and returns the exit code.
func Main(all []Driver, args []string) int {
	var names []string
	for _, d := range all {
		names = append(names, d.Name)
	}
	if len(args) != 2 || !slices.Contains(names, args[0]) {
		fmt.Fprintf(os.Stderr, "usage: theseus recipe %s COMMAND\nManifests call this. To try one, run `theseus service test NAME`.\n", strings.Join(names, "|"))
		return exitUnknown
	}
	var launch recipe.Launch
	if err := json.Unmarshal([]byte(cmp.Or(os.Getenv(recipe.LaunchKey), "{}")), &launch); err != nil {
		fmt.Fprintf(os.Stderr, "%s is not valid: %v\n", recipe.LaunchKey, err)
		return exitUnknown
	}
	d, in := all[slices.Index(names, args[0])], NewInstance(launch, os.Getenv, os.Stdout)
	// The limit is a little shorter than the caller's, which leaves time to undo a step and to say what was slow.
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(launch.Limit, manifest.DefaultTimeout)*9/10)
	defer cancel()
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	code, err := d.run(ctx, in, manifest.Command(args[1]))
	if err != nil {
		fmt.Fprintln(os.Stderr, in.message(err))
	}
	return code
}

func (d Driver) run(ctx context.Context, in *Instance, c manifest.Command) (code int, err error) {
	in.full = d.Full
	if do := d.Commands[c]; do != nil {
		if c == manifest.SafeToStop && in.Getenv("ALLOW_OUTAGE") == "yes" {
			do = d.CanStop
		}
		if do == nil {
			return 0, nil
		}
		switch err := do(ctx, in); {
		case errors.Is(err, ErrStrands):
			return recipe.ExitStrands, err
		case err != nil:
			return exitNo, err
		}
		return 0, nil
	}
	if c == manifest.Cluster && d.Cluster != nil {
		name, err := d.Cluster(ctx, in)
		if err != nil {
			return exitNo, err
		}
		fmt.Fprintln(in.Stdout, name)
		return 0, nil
	}
	if c == manifest.CheckCommand {
		if err := d.printClients(ctx, in); err != nil {
			return exitNo, err
		}
		return 0, nil
	}
	if c == recipe.Peers {
		if err := d.printPeers(ctx, in); err != nil {
			return exitNo, err
		}
		return 0, nil
	}
	if !slices.Contains([]manifest.Command{manifest.Healthy, manifest.RunningVersion, manifest.Leader, recipe.Probe, recipe.Settings}, c) {
		return exitUnknown, fmt.Errorf("the recipe %s has no command %q: correct the manifest, or install a newer theseus", d.Name, c)
	}
	var state State
	if err = in.checkLocal(ctx, d.Addresses); err == nil {
		state, err = d.Probe(ctx, in)
	}
	switch {
	case c == recipe.Settings:
		for _, s := range in.settings {
			fmt.Fprintln(in.Stdout, s)
		}
	case c == recipe.Probe:
		answer := recipe.Answer{Version: state.Version, Leader: state.Leader, Syncing: IsSyncing(err)}
		if err != nil {
			answer.Unhealthy = in.message(err)
			answer.Full = in.isFull(err)
		}
		json.NewEncoder(in.Stdout).Encode(answer) // the caller notices a missing answer
	case c == manifest.Healthy && err != nil, c == manifest.RunningVersion && state.Version == "":
		return exitNo, cmp.Or(err, errors.New("the service reports no version"))
	case c == manifest.RunningVersion:
		fmt.Fprintln(in.Stdout, state.Version)
	case c == manifest.Leader && !state.Leader && state.Version == "" && err != nil:
		return exitUnknown, err
	case c == manifest.Leader && !state.Leader:
		return exitNo, nil
	}
	return 0, nil
}

// printPeers prints the peers' addresses. It leaves out a name that this host cannot resolve, as the service cannot either.
func (d Driver) printPeers(ctx context.Context, in *Instance) error {
	if d.Peers == nil {
		return nil
	}
	names, err := d.Peers(ctx, in)
	if err != nil {
		return err
	}
	for _, address := range slices.Compact(slices.Sorted(slices.Values(in.Resolve(ctx, names...)))) {
		if net.ParseIP(address) != nil {
			fmt.Fprintln(in.Stdout, address)
		}
	}
	return nil
}

// Await calls try until it succeeds. If limit passes first, or ctx ends, it returns the last complete failure.
func Await(ctx context.Context, limit, every time.Duration, try func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil || ctx.Err() == nil || last == nil {
			last = err
		}
		if err == nil || !sleep.For(ctx, every) {
			return last
		}
	}
}
