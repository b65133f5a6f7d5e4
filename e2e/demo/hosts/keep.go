package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
)

// shellScript starts a shell on the hosts' network, in which the CLI is logged in.
const shellScript = `#!/bin/sh
exec %s env '%s' PATH="%s:$PATH" PS1='demo# ' bash --norc "$@"
`

// onScript runs a command on a host, as ssh would. Commands run as root, and the hosts have no sudo.
const onScript = `#!/bin/sh
shell="$DEMO_SHARE/../$1/shell"
[ $# -gt 1 ] && [ -x "$shell" ] || { echo 'usage: on n1|...|n6 COMMAND' >&2; exit 2; }
shift; command="$*"
exec env -i TERM="$TERM" PATH=/usr/local/bin:/usr/sbin:/usr/bin "$shell" "${command#sudo }"
`

const invitation = `
The hosts keep running, and the archive now offers a good etcd. Follow docs/tutorials/estate.md from step 2.

  dashboard  %s   (user admin, password %s)
  shell      %s   (as root, in another terminal)

In that shell:
  theseus host list          the CLI is logged in
  on n2 theseus host check   runs a command on a host
  offer good, offer bad      puts another update of etcd into the archive

Ctrl-C here removes everything.
`

// keep hands the estate to the reader until ctx ends. This process must stay: it holds the network, and reboots the hosts.
func (d demo) keep(ctx context.Context, dir string) error {
	if out, err := d.CLI(ctx, d.Hosts[0], d.Password, "run", "stop").CombinedOutput(); err != nil {
		return fmt.Errorf("remove the failed run: %w: %s", err, out)
	}
	if _, err := d.Apt.OfferEtcd(ctx, lab.EtcdNeedsReboot); err != nil {
		return err
	}
	if err := d.Each(ctx, "apt-get update -qq"); err != nil {
		return err
	}
	shell := filepath.Join(dir, "shell")
	if err := d.writeTools(ctx, shell); err != nil {
		return err
	}
	dashboard := d.Admin.Dashboard(d.Hosts[0])
	defer dashboard.Config.Close() // unlike dashboard.Close, it does not wait for a browser's event stream
	fmt.Printf(invitation, dashboard.URL, d.Password, shell)
	<-ctx.Done()
	return nil
}

func (d demo) writeTools(ctx context.Context, shell string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	bin := filepath.Join(d.Shared, "bin")
	env := append(d.CLI(ctx, d.Hosts[0], d.Password).Env, "DEMO_SHARE="+d.Shared)
	return errors.Join(
		os.WriteFile(shell, fmt.Appendf(nil, shellScript, strings.Join(d.Enter(), " "), strings.Join(env, "' '"), bin), 0o700),
		os.WriteFile(filepath.Join(bin, "on"), []byte(onScript), 0o700),
		os.Symlink(self, filepath.Join(bin, "offer")),
	)
}

// offer is the main function of this program under the name offer.
func offer(ctx context.Context) error {
	network := lab.Network{Shared: os.Getenv("DEMO_SHARE")}
	change := map[string]string{"good": lab.EtcdNeedsReboot, "bad": lab.EtcdPanics}[strings.Join(os.Args[1:], " ")]
	if change == "" || network.Shared == "" {
		return errors.New("usage, in the demo's shell: offer good|bad")
	}
	suffix, err := network.NewSecurityRepository().OfferEtcd(ctx, change)
	if err != nil {
		return err
	}
	fmt.Printf("the archive offers a %s etcd-server, whose version ends in +%s\n", os.Args[1], suffix)
	return nil
}
