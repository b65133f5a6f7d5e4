package galera

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/lists"
)

// options are the server's options by name, written with dashes.
type options map[string]string

// parseOptions reads arguments such as --loose_wsrep_on=1. A later one wins.
func parseOptions(args []string) options {
	o := options{}
	for _, arg := range args {
		if arg, found := strings.CutPrefix(arg, "--"); found {
			name, value, hasValue := strings.Cut(arg, "=")
			if !hasValue {
				value = "on"
			}
			o[strings.TrimPrefix(strings.ReplaceAll(name, "_", "-"), "loose-")] = value
		}
	}
	return o
}

func (o options) enabled(name string) bool {
	return slices.Contains([]string{"on", "1", "true"}, strings.ToLower(o[name]))
}

// readOptions returns the options that a process gets from the option files and from its arguments.
func readOptions(ctx context.Context, in *driver.Instance, p recipe.Process) (options, error) {
	ctx, cancel := in.Request(ctx)
	defer cancel()
	var args []string
	for _, name := range []string{"--defaults-file", "--defaults-extra-file", "--defaults-group-suffix"} {
		if value := p.Flag(name); value != "" {
			args = append(args, name+"="+value)
		}
	}
	read := exec.CommandContext(ctx, tool(in, "my_print_defaults"), append(args, "--mysqld")...)
	read.Env = p.Env
	out, err := read.Output()
	if err != nil {
		return nil, fmt.Errorf("read MariaDB's option files with %s: %w", read, err)
	}
	return parseOptions(append(strings.Split(string(out), "\n"), p.Args...)), nil
}

// tool returns one of MariaDB's programs: that of the server's installation, or else the one on PATH.
func tool(in *driver.Instance, name string) string {
	if p := in.Process(); isServer(p) && filepath.IsAbs(p.Args[0]) {
		if path, err := exec.LookPath(filepath.Join(p.Args[0], "../../bin", name)); err == nil {
			return path
		}
	}
	return name
}

type login struct{ socket, user, password string }

var loginKeys = []string{"SOCKET", "MYSQL_USER", "MYSQL_PWD"}

// readLogin returns a single login, because each one that fails adds a line to the error log. MariaDB's installation
// gives the server's own user an account that needs no password on the socket.
func readLogin(ctx context.Context, in *driver.Instance) (l login, err error) {
	var o options
	if in.Getenv("SOCKET") == "" {
		if o, err = readOptions(ctx, in, in.Process()); err != nil {
			return l, fmt.Errorf("%w: set SOCKET in %s", err, in.EnvFile())
		}
	}
	own := driver.Found{Origin: "the user of the commands"}
	if u, err := user.Current(); err == nil {
		own.Value = u.Username
	}
	socket := in.Setting("SOCKET", driver.Found{Value: in.Path(o["socket"]), Origin: "the server's options"},
		driver.Found{Value: in.Process().Getenv("MYSQL_UNIX_PORT"), Origin: "MYSQL_UNIX_PORT of " + in.Unit},
		driver.Default(builtInSocket(in.Getenv("THESEUS_ROOT"))))
	return login{socket, in.Setting("MYSQL_USER", own), in.Secret("MYSQL_PWD")}, nil
}

// builtInSocket returns the socket of a server whose options name none: that of the debs, or else that of the rpms.
func builtInSocket(root string) string {
	sockets := []string{root + "/run/mysqld/mysqld.sock", root + "/var/lib/mysql/mysql.sock"}
	for _, socket := range sockets {
		if _, err := os.Stat(socket); err == nil {
			return socket
		}
	}
	return sockets[0]
}

// nextPeers returns the nodes that the next start would join.
func nextPeers(ctx context.Context, in *driver.Instance) ([]string, error) {
	p := in.Next
	if !isServer(p) { // a script, which passes on what it gave the running server
		p.Args = lists.Without(in.Running.Args, func(arg string) bool { return parseOptions([]string{arg}).enabled("wsrep-new-cluster") })
		p.Args = append(p.Args, strings.Fields(p.Getenv("MYSQLD_OPTS")+" "+p.Getenv("_WSREP_NEW_CLUSTER"))...)
	}
	o, err := readOptions(ctx, in, p)
	if err != nil {
		return nil, err
	}
	return o.peers()
}

func (o options) peers() ([]string, error) {
	peers := peersOf(o["wsrep-cluster-address"])
	if len(peers) == 0 || o.enabled("wsrep-new-cluster") {
		return nil, errors.New("the next start would found a second cluster: list all nodes in wsrep_cluster_address, and remove --wsrep-new-cluster from the unit")
	}
	return peers, nil
}

// peersOf returns the entries of an address such as gcomm://a,b:4567?pc.wait_prim=no.
func peersOf(address string) []string {
	list, _, _ := strings.Cut(strings.TrimPrefix(address, "gcomm://"), "?")
	return slices.Compact(slices.Sorted(slices.Values(strings.Fields(strings.ReplaceAll(list, ",", " ")))))
}

func hostsOf(peers []string) (hosts []string) {
	for _, peer := range peers {
		host, _, _ := net.SplitHostPort(peer)
		hosts = append(hosts, cmp.Or(host, strings.Trim(peer, "[]")))
	}
	return hosts
}
