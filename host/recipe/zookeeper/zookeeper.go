// Package zookeeper is the code of the recipe for ZooKeeper 3.5 and later.
package zookeeper

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe zookeeper.
var Driver = driver.Driver{
	Name:      "zookeeper",
	Starts:    func(l recipe.Launch) bool { return slices.ContainsFunc(l.Running.Args, isMainClass) },
	Addresses: []string{"ADMIN_URL", "CLIENT_URL"},
	Probe:     probe,
	Clients:   clients,
	Cluster:   clusterID,
	Peers:     peerHosts,
	Commands:  map[manifest.Command]func(context.Context, *driver.Instance) error{manifest.Backup: backup, manifest.SafeToStop: safeToStop},
}

func isMainClass(arg string) bool { return arg == "org.apache.zookeeper.server.quorum.QuorumPeerMain" }

// probe waits for the end of an election, which stops every server for a moment when the leader restarts.
func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	s, err := readSettings(in)
	if err != nil {
		return driver.State{}, err
	}
	for late := time.Now().Add(in.RequestLimit()); ; {
		r, err := s.askOwn(ctx, in)
		if err != nil {
			return driver.State{}, err
		}
		if err = r.serving(); err == nil || time.Now().After(late) || !sleep.For(ctx, 250*time.Millisecond) {
			return driver.State{Version: r.version, Leader: r.mode == "leader"}, err
		}
	}
}

func safeToStop(ctx context.Context, in *driver.Instance) error {
	s, err := readSettings(in)
	if err != nil {
		return err
	}
	self, err := s.config.ownID(in)
	if err != nil {
		return err
	}
	servers := s.config.servers()
	var asking sync.WaitGroup
	for i, peer := range servers {
		if peer.id != self && peer.weight > 0 {
			asking.Go(func() { servers[i].trouble = s.askVoter(ctx, in, peer) })
		}
	}
	asking.Wait()
	return keepsQuorum(servers, self, in.EnvFile())
}

// keepsQuorum returns an error unless the other voters are a quorum: a majority of the weight in a majority of the
// groups. Without groups in the configuration there is one, and each voter weighs 1.
func keepsQuorum(servers []server, self, envFile string) error {
	if slices.ContainsFunc(servers, func(s server) bool { return s.id == self && s.weight == 0 }) {
		return nil
	}
	voters, up, down := 0, 0, []string{}
	lead := map[string]int{} // by group, the weight that is left less the weight that is not
	for _, s := range servers {
		if s.weight == 0 {
			continue
		}
		if voters++; s.trouble != nil {
			down = append(down, fmt.Sprintf("server.%s (%s): %v", s.id, s.host, s.trouble))
		}
		if s.id == self || s.trouble != nil {
			lead[s.group] -= s.weight
		} else {
			lead[s.group] += s.weight
			up++
		}
	}
	won := 0
	for _, by := range lead {
		if by > 0 {
			won++
		}
	}
	switch {
	case won > len(lead)/2:
		return nil
	case len(down) == 0:
		return fmt.Errorf("with these %d voter(s), ZooKeeper has no quorum while this one restarts: add voters, or accept that with ALLOW_OUTAGE=yes in %s on each host", max(voters, 1), envFile)
	}
	return fmt.Errorf("only %d of %d voters would be left; not serving: %s: start it, or remove it from the ensemble", up, voters, strings.Join(down, "; "))
}
