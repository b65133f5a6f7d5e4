// Package pgbouncer is the code of the recipe for PgBouncer 1.12 and later.
package pgbouncer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe pgbouncer.
var Driver = driver.Driver{
	Name:      "pgbouncer",
	Starts:    func(l recipe.Launch) bool { return commandLine(l) != nil },
	Addresses: []string{"PGHOST"},
	Probe:     probe,
	Clients:   clients,
	Full:      pgclient.IsFull,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Drain: drain, manifest.Undrain: undrain,
	},
}

// commandLine returns the arguments with which a unit or its script starts pgbouncer, or nil.
func commandLine(l recipe.Launch) []string {
	for _, args := range [][]string{l.Next.Args, l.Running.Args} {
		if len(args) > 0 && filepath.Base(args[0]) == "pgbouncer" {
			return args
		}
	}
	return nil
}

// probe does not log in, because pgbouncer writes three lines to its log for each session.
func probe(ctx context.Context, in *driver.Instance) (state driver.State, err error) {
	c, err := readConfig(in)
	if err != nil {
		return state, err
	}
	if err := c.answers(ctx, in); err != nil {
		return state, err
	}
	state.Version, err = runningVersion(in, c)
	return state, err
}

func (c *config) answers(ctx context.Context, in *driver.Instance) error {
	ctx, cancel := in.Request(ctx)
	defer cancel()
	host, port := c.listener(in)
	network, address := "tcp", net.JoinHostPort(host, port)
	if strings.ContainsAny(host, "/@") {
		network, address = "unix", host+"/.s.PGSQL."+port
	}
	if err := knock(ctx, network, address); err != nil {
		err = fmt.Errorf("ask pgbouncer: %w: start it, or set PGHOST and PGPORT in %s", cmp.Or(ctx.Err(), err), in.EnvFile())
		return in.Using(err, "PGHOST", "PGPORT")
	}
	return nil
}

// gssRequest asks for GSSAPI encryption. pgbouncer declines that before any TLS or login, and logs nothing.
const gssRequest = "\x00\x00\x00\x08\x04\xd2\x16\x30"

func knock(ctx context.Context, network, address string) error {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return err
	}
	defer c.Close()
	context.AfterFunc(ctx, func() { c.Close() })
	if _, err := io.WriteString(c, gssRequest); err != nil {
		return err
	}
	var answer [1]byte
	if _, err := io.ReadFull(c, answer[:]); err != nil {
		return err
	}
	if answer[0] != 'N' && answer[0] != 'G' {
		return errors.New("another kind of server answers")
	}
	return nil
}

var builtVersion = lazyregexp.New(`PgBouncer (\d+(?:\.\d+)+)`)

// runningVersion reads the program of the running process. Root must not run it, since another user controls it.
func runningVersion(in *driver.Instance, c *config) (string, error) {
	pid := in.Running.PID
	if commandLine(recipe.Launch{Running: in.Running}) == nil { // a script is the main process, or there is no unit
		text, _ := os.ReadFile(in.Path(c.settings["pidfile"].Value))
		if _, err := fmt.Sscan(string(text), &pid); err != nil {
			return "", fmt.Errorf("pgbouncer is not the main process of the unit, and has no readable pidfile: start it, or set one in %s", c.file)
		}
	}
	program, err := os.ReadFile(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return "", fmt.Errorf("read pgbouncer's version: %w: add 'user: root' to the manifest of `theseus service init pgbouncer`", err)
	}
	found := builtVersion.FindSubmatch(program)
	if found == nil {
		return "", fmt.Errorf("the program of process %d is no pgbouncer: correct the manifest's unit", pid)
	}
	return string(found[1]), nil
}

// absentUser ends a trial. pgbouncer has no option to test its configuration, but it looks its user up after it has
// loaded that and the TLS files, and before it opens a socket or a pidfile.
const absentUser = "theseus:trial"

// check has the new program load a copy of the configuration that leaves the service's log alone, and tries the
// drain's login.
func check(ctx context.Context, in *driver.Instance) error {
	c, err := readConfig(in)
	if err != nil {
		return err
	}
	trial, err := os.CreateTemp("", "pgbouncer-*.ini")
	if err != nil {
		return err
	}
	defer os.Remove(trial.Name())
	_, err = trial.WriteString(strings.Join(c.unlogged, "\n") + "\n")
	if err := errors.Join(err, trial.Close()); err != nil {
		return err
	}
	program := "/usr/sbin/pgbouncer"
	if args := commandLine(in.Launch); args != nil && filepath.IsAbs(args[0]) {
		program = args[0]
	}
	err = in.RunNew(ctx, program, "-u", absentUser, trial.Name())
	// It would start in spite of some errors, such as a missing auth_file, and then refuse its clients.
	if out := fmt.Sprint(err); !strings.Contains(out, absentUser) || strings.Contains(out, " ERROR ") {
		out = strings.ReplaceAll(noise.ReplaceAllString(out, ""), trial.Name(), c.file)
		return fmt.Errorf("pgbouncer would not serve after a restart: correct %s: %s", c.file, password.ReplaceAllString(out, "password=***"))
	}
	return atConsole(ctx, in, func(c console) error { return c.checkRights(ctx) })
}

var (
	noise    = lazyregexp.New(`[\d-]+ [\d:.]+ \S+ \[\d+\] (.*` + absentUser + `.*)?`) // times, and the end of the trial
	password = lazyregexp.New(`password\s*=.*`)                                       // in the line of a rejected database
)
