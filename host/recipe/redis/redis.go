// Package redis is the code of the recipe for Redis 6.0 and later, or Valkey, with Sentinel or alone. A hand-over needs Redis 6.2.
package redis

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called for the data servers of the recipe redis.
var Driver = driver.Driver{
	Name:    "redis",
	Starts:  serverKind.starts,
	Adapt:   serverKind.adapt,
	Probe:   probe,
	Clients: clients,
	Full:    isFull,
	Cluster: clusterID,
	Peers:   peerHosts,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Backup: connected(backup), manifest.SafeToStop: connected(safeToStop),
		manifest.Drain: connected(drain), manifest.Undrain: connected(undrain), manifest.HandOver: connected(handOver),
		manifest.BeforeRollback: beforeRollback,
	},
}

// connected returns a command that needs a running data server.
func connected(command func(context.Context, *server) error) func(context.Context, *driver.Instance) error {
	return func(ctx context.Context, in *driver.Instance) error {
		s, err := serverKind.connect(ctx, in)
		if err != nil {
			return err
		}
		return command(ctx, s)
	}
}

func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	s, err := serverKind.connect(ctx, in)
	switch {
	case err != nil:
		return driver.State{}, err
	case s.state["role"] == "":
		err = in.Using(errors.New("the server is not a data server: correct REDIS_PORT"), serverKind.port)
	case s.state["loading"] == "1":
		err = driver.Syncing(errors.New("it is loading its data"))
	case s.state["master_sync_in_progress"] == "1":
		err = driver.Syncing(errors.New("the replica is not in sync with its primary, and copies its data"))
	case !s.state.leads() && s.state["master_link_status"] != "up":
		err = errors.New("the replica is not in sync with its primary")
	case s.state["rdb_last_bgsave_status"] == "err" || s.state["aof_last_write_status"] == "err":
		err = s.do(ctx, "ping").Err() // fails if Redis refuses writes because it cannot save
	}
	return driver.State{Version: s.state.version(), Leader: s.state.leads() && !s.alone(ctx)}, err
}

// saveAtStop is a save point that is never reached. With any save point, Redis saves when it stops.
const saveAtStop = "2000000000 1"

// drain makes the instance come back in its role, also if a tool has reset its file since a failover. It also
// makes a primary without persistence save, which would otherwise restart empty and empty its replicas.
func drain(ctx context.Context, s *server) error {
	primary := noPrimary
	if !s.state.leads() {
		primary = s.state["master_host"] + " " + s.state["master_port"]
	}
	if s.config.primary() != primary {
		if err := notePrimary(s.config.file, primary); err != nil {
			return err
		}
	}
	if !s.state.leads() || s.state["aof_enabled"] == "1" {
		return nil
	}
	if points, err := s.get(ctx, s.client, "save"); err != nil || points != "" {
		return err
	}
	return s.set(ctx, s.client, "save", saveAtStop)
}

func undrain(ctx context.Context, s *server) error {
	return errors.Join(s.endSaveAtStop(ctx), s.restorePriority(ctx, s.client, true))
}

func (s *server) endSaveAtStop(ctx context.Context) error {
	if points, err := s.get(ctx, s.client, "save"); err != nil || points != saveAtStop {
		return err
	}
	return s.set(ctx, s.client, "save", "")
}
