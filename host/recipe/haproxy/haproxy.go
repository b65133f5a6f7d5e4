// Package haproxy is the code of the recipe for HAProxy, with or without keepalived.
package haproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe haproxy.
var Driver = driver.Driver{
	Name:    "haproxy",
	Starts:  func(l recipe.Launch) bool { return filepath.Base(l.Next.Args[0]) == "haproxy" },
	Probe:   probe,
	Clients: clients,
	Full:    pgclient.IsFull,
	Cluster: clusterID,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Rank: rank, manifest.SafeToStop: safeToStop, manifest.Drain: drain, manifest.Undrain: undrain,
	},
}

// configPaths returns the files and directories that the unit names with -f.
func configPaths(in *driver.Instance) (paths []string) {
	for i, arg := range in.Next.Args {
		if i > 0 && in.Next.Args[i-1] == "-f" {
			paths = append(paths, in.Path(arg))
		}
	}
	return strings.Fields(in.Setting("HAPROXY_CONF", driver.Found{Value: strings.Join(paths, " "), Origin: "-f of " + in.Unit}, driver.Default("/etc/haproxy/haproxy.cfg")))
}

// config is the part of HAProxy's configuration that the recipe needs.
type config struct {
	socket   driver.Found // the first stats socket in the file system
	binds    []bind
	sections []section
}

func readConfig(in *driver.Instance) (c config, err error) {
	for _, path := range configPaths(in) {
		files, _ := filepath.Glob(path + "/*.cfg")
		if info, err := os.Stat(path); err != nil || !info.IsDir() {
			files = []string{path}
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return c, in.Using(fmt.Errorf("read the configuration: %w", err), "HAPROXY_CONF")
			}
			c.add(file, os.Expand(string(text), in.Next.Getenv))
		}
	}
	return c, nil
}

func (c *config) add(file, text string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		words := append(strings.Fields(strings.ReplaceAll(line, `"`, "")), "", "", "")
		c.addLine(words)
		switch {
		case words[0] == "stats" && words[1] == "socket" && c.socket.Value == "":
			if path := strings.TrimPrefix(words[2], "unix@"); filepath.IsAbs(path) {
				c.socket = driver.Found{Value: path, Origin: file}
			}
		case words[0] == "bind" && len(c.sections) > 0 && c.sections[len(c.sections)-1].takesClients():
			c.binds = append(c.binds, parseBinds(words)...)
		}
	}
}

// portAt returns a port on which an HAProxy with this configuration listens at an address, and at which a connection
// moves no client. It returns "" if there is none.
func (c config) portAt(address string) string {
	binds := c.harmlessBinds()
	if i := slices.IndexFunc(binds, func(b bind) bool { return b.takes(address) }); i >= 0 {
		return binds[i].port
	}
	return ""
}

// ask sends a command to the worker process, through its own socket or the master's.
func ask(ctx context.Context, in *driver.Instance, c config, command string) (string, error) {
	master, _, _ := strings.Cut(in.Next.Flag("-S"), ",")
	socket := in.Setting("HAPROXY_SOCKET", c.socket, driver.Found{Value: master, Origin: "-S of " + in.Unit})
	if socket == "" {
		return "", fmt.Errorf("HAProxy has no stats socket: add one to its section global, or set HAPROXY_SOCKET in %s", in.EnvFile())
	} else if socket == master {
		command = "@1 " + command
	}
	ctx, cancel := in.Request(ctx)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	if _, err := io.WriteString(conn, command+"\n"); err != nil {
		return "", err
	}
	conn.(*net.UnixConn).CloseWrite() // the master waits for further commands
	info, err := io.ReadAll(io.LimitReader(conn, 1<<20))
	return string(info), err
}

func probe(ctx context.Context, in *driver.Instance) (state driver.State, err error) {
	c, err := readConfig(in)
	if err != nil {
		return state, err
	}
	info, err := ask(ctx, in, c, "show info")
	_, rest, found := strings.Cut(info, "\nVersion: ")
	if err == nil && !found {
		err = fmt.Errorf("the answer is %.100q", info)
	}
	if err != nil {
		return state, in.Using(fmt.Errorf("ask HAProxy: %w", err), "HAPROXY_SOCKET")
	}
	state.Version = rest[:strings.IndexAny(rest+"\n", "-\n")] // without the build's suffix
	if strings.Contains(info, "\nStopping: 1") {
		return state, errors.New("HAProxy is stopping")
	}
	k, err := findKeepalived(ctx, in)
	if err == nil && k.manages() && !k.active && !drained(in) {
		err = fmt.Errorf("%s does not run, so this host cannot take the virtual address: start it, or disable it", k.unit)
	}
	return state, err
}

// check has the new program test the configuration.
func check(ctx context.Context, in *driver.Instance) error {
	program, args := "/usr/sbin/haproxy", []string{"-c"}
	if len(in.Next.Args) > 0 && filepath.Base(in.Next.Args[0]) == "haproxy" {
		program = in.Next.Args[0]
	}
	for _, path := range configPaths(in) {
		args = append(args, "-f", path)
	}
	return in.RunNew(ctx, program, args...)
}
