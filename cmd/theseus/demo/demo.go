package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// Command returns `theseus demo`.
func Command(a *cli.App) *cobra.Command {
	c := cli.Leaf("demo", "Try an upgrade on a temporary local cluster", 0, 0, nil)
	c.Long = c.Short + `.

The demo starts three members on loopback addresses, using copies of the installed theseusd,
with clients that write to them, and the example service kv beside each. It prints the URL of
the dashboard, and four packages to drop on it. kv and Theseus each have a broken one, which is
reverted, and a good one. For the CLI and curl it writes the address and the login to
theseus-demo.env in the current directory. It needs neither root nor a network. Ctrl-C stops it
and removes everything.`
	c.RunE = func(c *cobra.Command, _ []string) error {
		after, err := localrun.StartReaper("theseus-demo-")
		if err != nil {
			return err
		}
		err = run(c.Context(), a, after)
		if errors.Is(err, context.Canceled) {
			err = nil // an interrupt is the normal way to end the demo
		}
		return errors.Join(err, after.End())
	}
	return c
}

func run(ctx context.Context, a *cli.App, reaper *localrun.Reaper) error {
	dir := reaper.Dir
	r, err := makeRelease(dir)
	if err != nil {
		return err
	}
	c, err := start(ctx, dir, r)
	if err != nil {
		return err
	}
	services, err := packService(ctx, dir, r)
	if err != nil {
		return err
	}
	if err := c.startService(ctx, services[0], r.key); err != nil {
		return err
	}
	r.packages = append(services, r.packages...)
	env, err := writeEnv(reaper, c)
	if err != nil {
		return fmt.Errorf("write the demo's login: %w", err)
	}
	tell(a.Stdout, c, r, env)
	l := &load{}
	ended := make(chan error, 1)
	go func() { ended <- l.run(ctx, c) }()
	defer func() { fmt.Fprintln(a.Stdout, l) }()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-tick.C:
			if a.OutTerminal {
				fmt.Fprint(a.Stdout, "\r\x1b[K", l, "\r")
			}
		}
	}
}

func tell(w io.Writer, c *cluster, r releaseOf, env string) {
	fmt.Fprintf(w, `Three members are running, on this machine only, and beside each the example service kv.
Open this page in a browser:

  %s/
  user admin, password %s

If the browser is on another machine, run this there first, and leave it open:

  ssh -N -L %[3]s:%[3]s THIS-MACHINE

The browser will warn about the newly generated certificate: accept it. Then drop one of
these packages on the page, and start the upgrade. Unstage it before you drop the next one:

`, c.members[0].endpoint(), c.password, strings.TrimPrefix(c.members[0].endpoint(), "https://"))
	for _, p := range r.packages {
		fmt.Fprintln(w, "  "+p)
	}
	fmt.Fprintf(w, `
To use the CLI or curl from another terminal:

  . %s
  theseus status

Ctrl-C ends it and removes everything.

`, shellword.Quote(env))
}
