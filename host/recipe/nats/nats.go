// Package nats is the code of the recipe for NATS 2.9 and later, with or without JetStream.
package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe nats.
var Driver = driver.Driver{
	Name:   "nats",
	Starts: func(l recipe.Launch) bool { return isServer(l.Next) || isServer(l.Running) },
	Adapt: func(recipe string, l recipe.Launch) string {
		if !isServer(l.Next) || !filepath.IsAbs(l.Next.Args[0]) {
			return recipe
		}
		return strings.Replace(recipe, debianProgram+": nats-server_$VERSION-*.deb", l.Next.Args[0]+": nats-server_$VERSION-*.deb:"+debianProgram[1:], 1)
	},
	Addresses: []string{"MONITOR_URL"},
	Probe:     probe,
	Clients:   clients,
	Full:      isFull,
	Cluster:   clusterID,
	Peers:     peerHosts,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.SafeToStop: safeToStop, manifest.AfterStart: afterStart,
	},
}

const debianProgram = "/usr/sbin/nats-server"

func isServer(p recipe.Process) bool {
	return len(p.Args) > 0 && filepath.Base(p.Args[0]) == "nats-server"
}

// probe leaves the streams to afterStart and safeToStop, since each election makes them fail /healthz for a moment.
func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	s, err := connect(ctx, in)
	if err != nil {
		return driver.State{}, err
	}
	meta := s.JetStream.Meta
	state := driver.State{Version: s.Version, Leader: meta != nil && meta.Leader == s.Name}
	if meta != nil && meta.Leader == "" && s.Routes == 0 {
		return state, errors.New("JetStream has no meta leader, and the server has no route to another one")
	}
	return state, s.healthz(ctx, "?js-enabled-only=true")
}

// peerHosts returns the addresses behind the server's routes.
func peerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	s, err := connect(ctx, in)
	if err != nil {
		return nil, err
	}
	if s.monitor == "" {
		return nil, errors.New("NATS lists its routes only at a monitoring port: add 'http: 127.0.0.1:8222' to its configuration")
	}
	routez, err := get[struct{ Routes []struct{ IP string } }](ctx, s, s.monitor+"/routez")
	for _, route := range routez.Routes {
		hosts = append(hosts, route.IP)
	}
	return hosts, err
}

// clusterID returns the cluster's name. A server refuses a route from one with another name.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	s, err := connect(ctx, in)
	switch {
	case err != nil:
		return "", err
	case s.linked:
		return "", errors.New("the server has a gateway or is a leaf node, so JetStream's quorum may span several clusters")
	case s.clusterName == "":
		return "", errors.New("the configuration names no cluster, and a generated name changes with restarts")
	case s.clusterName != s.Cluster.Name:
		return "", fmt.Errorf("the server runs in the cluster %q, but its configuration names %q", s.Cluster.Name, s.clusterName)
	}
	return s.clusterName, nil
}

// afterStart waits until each stream and consumer of this server has caught up.
func afterStart(ctx context.Context, in *driver.Instance) error {
	return driver.Await(ctx, cmp.Or(in.Limit, manifest.DefaultTimeout), time.Second, func(ctx context.Context) error {
		s, err := connect(ctx, in)
		if err != nil {
			return err
		}
		return s.healthz(ctx, "")
	})
}

// check has the new program read the configuration, and proves that the other servers can be asked. A server that is down
// is left to the probes, since the new version may be the cure.
func check(ctx context.Context, in *driver.Instance) error {
	if isServer(in.Next) && filepath.IsAbs(in.Next.Args[0]) {
		test := exec.CommandContext(ctx, in.NewFile(in.Next.Args[0]), slices.Concat(in.Next.Args[1:], []string{"-t"})...)
		test.Env, test.Dir = in.Next.Env, in.Next.Dir
		if in.Next.Flag(configFlags...) == "" {
			test.Args = []string{test.Path, "--version"}
		}
		if out, err := test.CombinedOutput(); err != nil {
			return fmt.Errorf("%s does not accept the unit's configuration: %.300s (%w)", test.Path, out, err)
		}
	}
	s, err := connect(ctx, in)
	if err != nil {
		return nil
	}
	groups, err := s.groups(ctx)
	if err == nil {
		_, err = s.askPeers(ctx, groups)
	}
	return err
}

// safeToStop looks several times, because a replica of a busy stream is not current at every moment.
func safeToStop(ctx context.Context, in *driver.Instance) error {
	s, err := connect(ctx, in)
	if err != nil {
		return err
	}
	spared := map[string]bool{}
	for late := time.Now().Add(in.RequestLimit() / 2); ; {
		own, err := s.groups(ctx)
		if err != nil {
			return err
		}
		own = slices.DeleteFunc(own, func(g group) bool { return spared[g.name] })
		led, err := s.askPeers(ctx, own)
		if err != nil {
			return err
		}
		var refusals []error
		for _, g := range led {
			if err := g.spares(s.Name, in.EnvFile()); err != nil {
				refusals = append(refusals, err)
			} else {
				spared[g.name] = true
			}
		}
		if len(refusals) == 0 {
			return nil
		} else if time.Now().After(late) || !sleep.For(ctx, 500*time.Millisecond) {
			return fmt.Errorf("%d group(s) of JetStream need this server: %w", len(refusals), refusals[0])
		}
	}
}
