package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/theseusd/theseus/e2e/lab"
)

const offlineRounds = 5

// offline ships releases that stop every instance: with this build, with the last release, with a playbook, and
// with the bare commands.
func offline(ctx context.Context, b *bench) error {
	if _, err := exec.LookPath("ansible-playbook"); err != nil || os.Geteuid() != 0 {
		return errors.New("it needs root, mmdebstrap and ansible-playbook: run `make bench` as root on Debian")
	}
	released, err := b.released(ctx)
	if err != nil {
		return err
	}
	for _, app := range []offlineApp{offlineShop, offlineLight(3), offlineLight(10)} {
		err := b.withOfflineHosts(ctx, app, func(ours *offlineHosts) error {
			return b.withOfflineHosts(ctx, app, func(last *offlineHosts) error {
				ours.bin, last.bin = b.old, released
				return b.withOfflineHosts(ctx, app, func(theirs *offlineHosts) error {
					return compareOffline(ctx, ours, last, theirs)
				})
			})
		})
		if err != nil {
			return fmt.Errorf("%s on %d hosts: %w", app.name, app.hosts, err)
		}
	}
	return nil
}

// offlineHosts are the hosts of one side.
type offlineHosts struct {
	*lab.Network // the hosts with an instance
	offlineApp
	bench    *bench
	dir      string
	bin      string // the directory of Theseus's programs; empty without Theseus
	password string // likewise
	round    int    // the running version is 1.0.round
}

// withShopRoot runs do on new hosts that have the packages of examples/shop.
func (b *bench) withShopRoot(ctx context.Context, hosts int, do func(dir string, n *lab.Network) error) (err error) {
	root, err := b.builder.ShopRoot(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.dir, filepath.Base(b.dir)+"-")
	if err != nil {
		return err
	}
	n, err := lab.BootNetwork(ctx, dir, root, hosts)
	defer func() { err = errors.Join(err, n.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	return do(dir, n)
}

func (b *bench) withOfflineHosts(ctx context.Context, app offlineApp, do func(*offlineHosts) error) error {
	return b.withShopRoot(ctx, app.hosts, func(dir string, n *lab.Network) error {
		instances, err := app.start(ctx, b.builder, n)
		if err != nil {
			return err
		}
		return do(&offlineHosts{Network: instances, offlineApp: app, bench: b, dir: dir})
	})
}

func compareOffline(ctx context.Context, ours, last, theirs *offlineHosts) error {
	for _, h := range []*offlineHosts{ours, last} {
		if err := h.adopt(ctx); err != nil {
			return err
		}
	}
	if err := theirs.preparePlaybook(); err != nil {
		return err
	}
	sides := []struct {
		ship    func(context.Context) (outage, error)
		outages []outage
	}{{ship: theirs.byBareCommands}, {ship: theirs.byPlaybook}, {ship: ours.byTheseus}, {ship: last.byTheseus}}
	for range offlineRounds {
		for i := range sides {
			o, err := sides[i].ship(ctx)
			if err != nil {
				return err
			}
			sides[i].outages = append(sides[i].outages, o)
		}
	}
	bare, playbook, theseus := sides[0].outages, sides[1].outages, sides[2].outages
	before := sides[3].outages
	total := func(o outage) float64 { return o.total.Seconds() }
	partial := func(o outage) float64 { return o.partial.Seconds() }
	const title = "an offline release of %s on %d hosts, medians of %d alternating rounds"
	t := &table{title: fmt.Sprintf(title, ours.name, len(ours.Hosts), offlineRounds)}
	t.add("the bare stop, backup, migration and two starts: no instance answers for", "%.2f s", median(bare, total))
	t.add("  until all answer", "%.2f s", median(bare, partial))
	t.add("playbook: no instance answers for", "%.2f s", median(playbook, total))
	t.add("  until all answer", "%.2f s", median(playbook, partial))
	t.add("the last release: no instance answers for", "%.2f s", median(before, total))
	t.add("  until all answer", "%.2f s", median(before, partial))
	t.aim("Theseus: no instance answers for", "%.2f s", median(theseus, total), median(playbook, total))
	t.aim("  until all answer", "%.2f s", median(theseus, partial), median(bare, partial)+3)
	t.aim("  no instance answers, in proportion to the last release", "%.2f", median(theseus, total)/median(before, total), 1.1)
	t.print(ours.bench)
	return nil
}

// script runs a script on the first host, in the application's directory.
func (h *offlineHosts) script(ctx context.Context, script string) error {
	_, err := h.Hosts[0].Run(ctx, fmt.Sprintf("cd /share/%s; ROUND=%d\n%s", h.name, h.round, script))
	return err
}

func (h *offlineHosts) version() string { return fmt.Sprint("1.0.", h.round) }

// watch measures the outage that ship causes, and checks that every instance then runs the new version.
func (h *offlineHosts) watch(ctx context.Context, ship func() error) (outage, error) {
	end := watchOutage(ctx, h.Network)
	err := ship()
	o := end()
	if err != nil {
		return o, err
	}
	return o, h.Each(ctx, "curl -fsS http://127.0.0.1:8000/version | grep -xF "+h.version())
}

func (h *offlineHosts) build(ctx context.Context) error {
	const build = "theseus package build %s.yaml --version %s --key ~/packages.key -o package.zip"
	return h.script(ctx, fmt.Sprintf(build, h.name, h.version()))
}

func (h *offlineHosts) adopt(ctx context.Context) (err error) {
	if h.password, err = h.SetUpTheseus(ctx, h.bin); err != nil {
		return err
	}
	if err := h.build(ctx); err != nil {
		return err
	}
	return h.Each(ctx, "theseus service adopt /share/"+h.name+"/package.zip --yes")
}

func (h *offlineHosts) byTheseus(ctx context.Context) (outage, error) {
	h.round++
	if err := h.script(ctx, h.release); err != nil {
		return outage{}, err
	}
	if err := h.build(ctx); err != nil {
		return outage{}, err
	}
	api, err := h.API(h.password)
	if err != nil {
		return outage{}, err
	}
	if err := api.AwaitHealthy(ctx, h.name); err != nil {
		return outage{}, err
	}
	file := filepath.Join(h.Shared, h.name, "package.zip")
	o, err := h.watch(ctx, func() error {
		return runCommand(h.CLI(ctx, h.Hosts[0], h.password, "system", "upgrade", file, "--soak", "0"))
	})
	if err != nil {
		return o, err
	}
	_, err = h.bench.transcript(ctx, api)
	return o, err
}

func runCommand(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

// awaitHealth waits on a host until its instance answers.
const awaitHealth = "until curl -fs http://127.0.0.1:8000/health; do sleep 0.05; done"

// offlinePlaybook takes the unit, the backup, the migration and awaitHealth. The files are in place before it begins.
const offlinePlaybook = `- hosts: all
  gather_facts: false
  tasks:
    - ansible.builtin.systemd: {name: %[1]s, state: stopped}
    - ansible.builtin.shell: %[2]s
      run_once: true
    - ansible.builtin.shell: %[3]s
      run_once: true
    - ansible.builtin.shell: systemctl start %[1]s; %[4]s
      run_once: true
    - ansible.builtin.shell: systemctl start %[1]s; %[4]s
`

func (h *offlineHosts) preparePlaybook() error {
	play := fmt.Appendf(nil, offlinePlaybook, h.name, h.backup, h.migrate, awaitHealth)
	if err := os.WriteFile(h.dir+"/play.yml", play, 0o644); err != nil {
		return err
	}
	return connectAnsible(h.dir, h.Network)
}

// installNext replaces the files of the running instances, which have read all that they need.
func (h *offlineHosts) installNext(ctx context.Context) error {
	h.round++
	if err := h.script(ctx, h.release); err != nil {
		return err
	}
	return h.Each(ctx, fmt.Sprintf("cp -R --remove-destination /share/%[1]s/dist/. /opt/%[1]s", h.name))
}

func (h *offlineHosts) byPlaybook(ctx context.Context) (outage, error) {
	if err := h.installNext(ctx); err != nil {
		return outage{}, err
	}
	var addresses []string
	for _, host := range h.Hosts {
		addresses = append(addresses, host.IP)
	}
	return h.watch(ctx, func() error { return runCommand(playbookCommand(ctx, h.dir, addresses)) })
}

// byBareCommands takes the playbook's steps with nothing between them.
func (h *offlineHosts) byBareCommands(ctx context.Context) (outage, error) {
	if err := h.installNext(ctx); err != nil {
		return outage{}, err
	}
	start := "systemctl start " + h.name + "; " + awaitHealth
	return h.watch(ctx, func() error {
		if err := h.Each(ctx, "systemctl stop "+h.name); err != nil {
			return err
		}
		if err := h.script(ctx, h.backup+"\n"+h.migrate+"\n"+start); err != nil {
			return err
		}
		return h.Each(ctx, start)
	})
}
