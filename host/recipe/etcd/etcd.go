// Package etcd is the code of the recipe for etcd 3.3 and later.
package etcd

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe etcd.
var Driver = driver.Driver{
	Name: "etcd",
	Starts: func(l recipe.Launch) bool {
		runs := func(p recipe.Process) bool {
			return len(p.Args) > 0 && filepath.Base(p.Args[0]) == "etcd" && !slices.Contains(p.Args, "grpc-proxy") && !slices.Contains(p.Args, "gateway")
		}
		return runs(l.Next) || runs(l.Running)
	},
	Addresses: []string{"METRICS_URL"},
	Probe:     probe,
	Clients:   clients,
	Full:      isFull,
	Cluster:   clusterID,
	Peers:     peerHosts,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Backup: backup, manifest.SafeToStop: safeToStop, manifest.HandOver: handOver,
	},
}

// connect returns a client for this host's member, and that member's status.
func connect(ctx context.Context, in *driver.Instance) (c *client, self status, err error) {
	s, err := readSettings(in)
	if err != nil {
		return nil, self, err
	}
	if c, err = newClient(in, s); err == nil {
		self, err = c.status(ctx)
	}
	switch {
	case err == nil:
		return c, self, nil
	case s.tls.Cert == "" && s.wantsCertificate && strings.HasPrefix(s.url, "https:"):
		err = fmt.Errorf("ask etcd: %w: it needs a client certificate, and its own are not for clients: set ETCDCTL_CERT and ETCDCTL_KEY in %s", err, in.EnvFile())
	case errors.As(err, new(x509.UnknownAuthorityError)):
		err = fmt.Errorf("ask etcd: %w: set ETCDCTL_CACERT in %s to the CA of etcd's certificates", err, in.EnvFile())
	default:
		err = fmt.Errorf("ask etcd: %w", err)
	}
	if !strings.HasPrefix(s.url, "https:") {
		return nil, self, in.Using(err, "URL")
	}
	return nil, self, in.Using(err, connectionKeys...)
}

func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	c, self, err := connect(ctx, in)
	if err != nil {
		return driver.State{}, err
	}
	return driver.State{Version: self.version, Leader: self.leads}, c.healthy(ctx, self)
}

// peerHosts returns the hosts of the members' peer URLs.
func peerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	c, _, err := connect(ctx, in)
	if err != nil {
		return nil, err
	}
	members, err := c.members(ctx)
	for _, m := range members {
		hosts = append(hosts, hostsOf(m.peerURLs)...)
	}
	return hosts, err
}

// clusterID returns the ID that the header of each answer has.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	c, _, err := connect(ctx, in)
	if err != nil {
		return "", err
	}
	answer, err := c.admin(ctx, "Maintenance/Status", nil) // a learner serves little else
	if err != nil {
		return "", fmt.Errorf("ask for the status: %w", err)
	}
	id := answer.message(1).number(1)
	if id == 0 {
		return "", errors.New("the member reports no cluster ID")
	}
	return fmt.Sprintf("%x", id), nil
}

func backup(ctx context.Context, in *driver.Instance) error {
	c, _, err := connect(ctx, in)
	if err != nil {
		return err
	}
	file := filepath.Join(in.Getenv("THESEUS_BACKUP"), "etcd.db")
	f, err := os.OpenFile(file+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = c.withLogin(ctx, func() error {
		return c.stream(ctx, "Maintenance/Snapshot", nil, func(part message) error {
			_, err := f.Write(part.message(3))
			return err
		})
	})
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("save a snapshot: %w", errors.Join(err, os.Remove(f.Name())))
	}
	return os.Rename(f.Name(), file)
}

func safeToStop(ctx context.Context, in *driver.Instance) error {
	c, self, err := connect(ctx, in)
	if err != nil || self.learning {
		return err
	}
	answer, err := c.admin(ctx, "Maintenance/Alarm", nil)
	if err != nil {
		return fmt.Errorf("list the alarms: %w", err)
	}
	if alarm := answer.message(2); alarm != nil {
		name := cmp.Or(map[uint64]string{1: "NOSPACE", 2: "CORRUPT"}[alarm.number(2)], fmt.Sprint(alarm.number(2)))
		return fmt.Errorf("etcd has the alarm %s on member %x: remove its cause, then run 'etcdctl alarm disarm'", name, alarm.number(1))
	}
	others, err := c.otherVoters(ctx, self.id)
	if err != nil {
		return err
	}
	return keepsQuorum(others, in.EnvFile())
}

// keepsQuorum returns an error unless the other voters are a majority without this one.
func keepsQuorum(others []member, envFile string) error {
	total := len(others) + 1
	if total < 3 {
		return fmt.Errorf("with %d voter(s), etcd has no quorum while one restarts: add voters, or accept that with ALLOW_OUTAGE=yes in %s on each host", total, envFile)
	}
	var down []string
	for _, m := range others {
		if m.trouble != nil {
			down = append(down, fmt.Sprintf("member %v: %v", m, m.trouble))
		}
	}
	if left := len(others) - len(down); left <= total/2 {
		return fmt.Errorf("only %d of %d voters would be left; not healthy: %s: start it, or remove it from etcd", left, total, strings.Join(down, "; "))
	}
	return nil
}

// handOver moves the leadership to a healthy voter. A single voter has nothing to do.
func handOver(ctx context.Context, in *driver.Instance) error {
	c, self, err := connect(ctx, in)
	if err != nil || !self.leads {
		return err
	}
	others, err := c.otherVoters(ctx, self.id)
	if err != nil || len(others) == 0 {
		return err
	}
	others = slices.DeleteFunc(others, func(m member) bool { return m.trouble != nil })
	preference := map[uint64]int{}
	for _, m := range others {
		preference[m.id] = in.Preference(ctx, hostsOf(slices.Concat(m.peerURLs, m.clientURLs))...)
	}
	slices.SortStableFunc(others, func(a, b member) int { return preference[a.id] - preference[b.id] })
	err = errors.New("none is healthy")
	for _, m := range others {
		if _, err = c.admin(ctx, "Maintenance/MoveLeader", message{}.withNumber(1, m.id)); err == nil {
			return nil
		}
		if now, err := c.status(ctx); err != nil || !now.leads {
			return err
		}
	}
	return fmt.Errorf("no other voter took the leadership: %w: check them with 'etcdctl endpoint health --cluster'", err)
}
