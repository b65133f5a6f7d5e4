// Package galera is the code of the recipe for MariaDB with Galera 4.
package galera

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe galera.
var Driver = driver.Driver{
	Name:    "galera",
	Starts:  func(l recipe.Launch) bool { return isServer(l.Running) && replicates(l) },
	Shares:  true,
	Adapt:   adapt,
	Probe:   probe,
	Clients: clients,
	Full:    isFull,
	Cluster: clusterID,
	Peers:   peerHosts,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Backup: backup, manifest.SafeToStop: safeToStop, manifest.AfterStart: afterStart,
	},
}

func isServer(p recipe.Process) bool {
	return len(p.Args) > 0 && (filepath.Base(p.Args[0]) == "mariadbd" || filepath.Base(p.Args[0]) == "mysqld")
}

// replicates reports whether a server is configured as a node of Galera.
func replicates(l recipe.Launch) bool {
	o, err := readOptions(context.Background(), driver.NewInstance(l, os.Getenv, nil), l.Running)
	return err == nil && o.enabled("wsrep-on")
}

// adapt names the directory in which MariaDB 11 and later keep their messages and scripts.
func adapt(recipe string, _ recipe.Launch) string {
	if _, err := os.Stat("/usr/share/mariadb/english"); err != nil {
		return recipe
	}
	return strings.Replace(recipe, "/usr/share/mysql:", "/usr/share/mariadb:", 1)
}

func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	n, err := ask(ctx, in)
	if err != nil {
		return driver.State{}, err
	}
	version, _, _ := strings.Cut(n["version"], "-")
	return driver.State{Version: version}, n.healthy()
}

// peerHosts returns the hosts in wsrep_cluster_address, which also has the nodes that are down.
func peerHosts(ctx context.Context, in *driver.Instance) (hosts []string, err error) {
	n, err := ask(ctx, in)
	return hostsOf(peersOf(n["wsrep_cluster_address"])), err
}

// clusterID returns the state UUID. Outside the primary component a node may have none, or an outdated one.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	n, err := ask(ctx, in)
	if err != nil {
		return "", err
	}
	return n["wsrep_cluster_state_uuid"], n.healthy()
}

// check proves that the new program runs, and that the node would join its cluster again.
func check(ctx context.Context, in *driver.Instance) error {
	if isServer(in.Running) && filepath.IsAbs(in.Running.Args[0]) {
		program := in.NewFile(in.Running.Args[0])
		out, err := exec.CommandContext(ctx, program, "--no-defaults", "--version").CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s does not run: %.300s (%w)", program, out, err)
		}
		// A node that is down is left to the probes, since the new version may be the cure.
		if n, err := ask(ctx, in); err == nil {
			_, version, _ := strings.Cut(string(out), " Ver ")
			if err := n.mayChangeSeries(series(version)); err != nil {
				return err
			}
		}
	}
	_, err := nextPeers(ctx, in)
	return err
}

func safeToStop(ctx context.Context, in *driver.Instance) error {
	n, err := ask(ctx, in)
	if err != nil {
		return err
	}
	if n.healthy() == nil {
		if n, err = ask(ctx, in, causalRead); err != nil {
			return fmt.Errorf("the other nodes do not confirm a read, so one may hang: look for it in MariaDB's log: %w", err)
		}
	}
	next, err := nextPeers(ctx, in)
	if err != nil {
		return err
	}
	// A node that has left gracefully is gone from the cluster's own count.
	known := 0
	for _, peers := range [][]string{next, peersOf(n["wsrep_cluster_address"])} {
		if !in.IsLocal(ctx, hostsOf(peers)...) {
			peers = append(peers, "this node")
		}
		known = max(known, len(peers))
	}
	return n.spared(known, in.EnvFile())
}

// afterStart waits until the node has caught up, and until its system tables are those of the running series.
func afterStart(ctx context.Context, in *driver.Instance) error {
	var n node
	err := driver.Await(ctx, cmp.Or(in.Limit, manifest.DefaultTimeout), time.Second, func(ctx context.Context) (err error) {
		n, err = ask(ctx, in)
		return cmp.Or(err, n.healthy())
	})
	if err != nil {
		return err
	}
	// Debian's unit runs mariadb-upgrade too, in the background and as root. Then no other user can, and this waits.
	return driver.Await(ctx, 5*time.Minute, 3*time.Second, func(context.Context) error {
		for _, name := range []string{"mariadb_upgrade_info", "mysql_upgrade_info"} {
			if done, _ := os.ReadFile(filepath.Join(n["datadir"], name)); series(string(done)) == series(n["version"]) {
				return nil
			}
		}
		return runClient(ctx, in, "run it as root", "mariadb-upgrade", "--skip-write-binlog", "--silent") // the end of the wait must not interrupt it
	})
}

// series turns 10.11.19-MariaDB into 10.11.
func series(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:len(parts)-1], ".")
}

// backup dumps the system tables, which are the ones that mariadb-upgrade rewrites.
func backup(ctx context.Context, in *driver.Instance) error {
	file := filepath.Join(in.Getenv("THESEUS_BACKUP"), "mysql.sql")
	return runClient(ctx, in, "grant the login SELECT on mysql.*, or give --no-backup", "mariadb-dump", "--single-transaction", "--result-file="+file, "mysql")
}

// runClient runs one of MariaDB's programs with the recipe's login.
func runClient(ctx context.Context, in *driver.Instance, remedy, program string, args ...string) error {
	l, err := readLogin(ctx, in)
	if err != nil {
		return err
	}
	client := exec.CommandContext(ctx, tool(in, program), append([]string{"--no-defaults", "--socket=" + l.socket, "--user=" + l.user}, args...)...)
	client.Env = append(os.Environ(), "MYSQL_PWD="+l.password)
	if out, err := client.CombinedOutput(); err != nil {
		last := strings.TrimSpace(string(out))
		return in.Using(fmt.Errorf("%s: %s (%w): %s", program, last[strings.LastIndex(last, "\n")+1:], err, remedy), loginKeys...)
	}
	return nil
}
