package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const patchRounds = 3

// firmware simulates the firmware delay of a reboot. Without the delay, a lab host is back before Redis
// Sentinel notices that it was down.
const firmware = 10 * time.Second

// patching is one set of hosts that Theseus and a playbook patch in turn.
type patching struct {
	*lab.Stack
	bench         *bench
	dir, password string
}

// patchCost holds a patch's duration and its effect on one client each of etcd and Redis.
type patchCost struct {
	took, etcdPause, redisPause time.Duration
	etcdStopped                 time.Duration // the mean of the hosts
	lost                        int
}

// patch updates and reboots three hosts with etcd, Redis and nginx, alternately with Theseus and with Ansible.
func patch(ctx context.Context, b *bench) error {
	root, err := b.playbookRoot(ctx)
	if err != nil {
		return err
	}
	return b.withStack(ctx, root, func(p *patching) error {
		var theseus, ansible []patchCost
		for range patchRounds {
			ours, err := p.byTheseus(ctx)
			if err != nil {
				return err
			}
			theirs, err := p.byPlaybook(ctx)
			if err != nil {
				return err
			}
			theseus, ansible = append(theseus, ours), append(ansible, theirs)
		}
		patchTable(theseus, ansible).print(b)
		return nil
	})
}

// withStack runs do on three new hosts.
func (b *bench) withStack(ctx context.Context, root string, do func(*patching) error) (err error) {
	p := &patching{bench: b, dir: filepath.Join(b.dir, filepath.Base(b.dir)+"-patch")}
	network, err := lab.BootNetwork(ctx, p.dir, root, members)
	defer func() { err = errors.Join(err, network.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	if err := p.prepare(ctx, network, root, b.old); err != nil {
		return err
	}
	network.Firmware = firmware
	return do(p)
}

func (p *patching) byTheseus(ctx context.Context) (patchCost, error) {
	cost, err := p.round(ctx, func([]string) *exec.Cmd {
		return p.CLI(ctx, p.Hosts[0], p.password, "host", "patch", "--yes", "--probation", "0")
	})
	if err != nil {
		return cost, err
	}
	api, err := p.API(p.password)
	if err != nil {
		return cost, err
	}
	_, err = p.bench.transcript(ctx, api)
	return cost, err
}

func (p *patching) byPlaybook(ctx context.Context) (patchCost, error) {
	return p.round(ctx, func(order []string) *exec.Cmd { return playbookCommand(ctx, p.dir, order) })
}

func patchTable(theseus, ansible []patchCost) *table {
	const title = "a patch and a reboot of three hosts with etcd, Redis and nginx, compared with a playbook with serial: 1"
	t := &table{title: fmt.Sprintf("%s, medians of %d alternating rounds", title, patchRounds)}
	took := func(c patchCost) float64 { return c.took.Seconds() }
	stopped := func(c patchCost) float64 { return c.etcdStopped.Seconds() }
	etcd := func(c patchCost) float64 { return millis(c.etcdPause) }
	redis := func(c patchCost) float64 { return millis(c.redisPause) }
	pause := func(c patchCost) float64 { return max(etcd(c), redis(c)) }
	lost := func(all []patchCost) (sum float64) {
		for _, c := range all {
			sum += float64(c.lost)
		}
		return sum
	}
	t.add("playbook, the leaders' hosts last", "%.1f s", median(ansible, took))
	t.add("  etcd, which has no update, is stopped for", "%.1f s", median(ansible, stopped))
	t.add("  longest pause of writes", "%.0f ms", median(ansible, pause))
	t.add("    of etcd; of Redis", "%.0f; %.0f ms", median(ansible, etcd), median(ansible, redis))
	t.add("  lost writes, all rounds", "%.0f", lost(ansible))
	t.aim("Theseus, probation 0", "%.1f s", median(theseus, took), median(ansible, took))
	t.aim("  etcd is stopped for", "%.1f s", median(theseus, stopped), 1.2*median(ansible, stopped))
	t.aim("  longest pause of writes", "%.0f ms", median(theseus, pause), median(ansible, pause)/4)
	t.add("    of etcd; of Redis", "%.0f; %.0f ms", median(theseus, etcd), median(theseus, redis))
	t.aim("  lost writes, all rounds", "%.0f", lost(theseus), 0)
	return t
}

// prepare installs the services and Theseus. Neither Theseus nor Ansible waits for a load balancer in front
// of nginx.
func (p *patching) prepare(ctx context.Context, n *lab.Network, root, bin string) (err error) {
	if p.password, err = n.SetUpTheseus(ctx, bin); err != nil {
		return err
	}
	if p.Stack, err = n.InstallStack(ctx, root, lab.StackOptions{Election: time.Second, DownAfter: 5 * time.Second, Packages: []string{"python3-apt"}}); err != nil {
		return err
	}
	err = errors.Join(writePlaybook(p.dir, 1, lab.StackHealthy), connectAnsible(p.dir, n))
	return errors.Join(err, n.Each(ctx, "mkdir -p /etc/theseus/services; echo BALANCER_SECONDS=0 > /etc/theseus/services/nginx.env; "+
		"theseus service register --yes; THESEUS_UNDO=false theseus host enable"))
}

// settle waits until the services are healthy, and Theseus has noticed that.
func (p *patching) settle(ctx context.Context) error {
	if err := p.AwaitHealthy(ctx); err != nil {
		return err
	}
	return lab.Until(ctx, "the members to report healthy services", func() (bool, error) {
		for _, service := range []string{"etcd", "nginx", "redis", "redis-sentinel"} {
			out, err := p.CLI(ctx, p.Hosts[0], p.password, "service", "show", service, "-o", "json").Output()
			if strings.Count(string(out), `"Healthy": true`) != members {
				return false, err
			}
		}
		return true, nil
	})
}

// leadersLast returns the addresses of the hosts in the best order for a playbook. The primary of Redis comes last,
// so that it is out only once.
func (p *patching) leadersLast(ctx context.Context) []string {
	var order []string
	weight := map[string]int{}
	for _, h := range p.Hosts {
		order = append(order, h.IP)
		for unit, w := range map[string]int{"etcd": 1, "redis-server": 2} {
			if _, err := h.Run(ctx, lab.StackLeads[unit]); err == nil {
				weight[h.IP] += w
			}
		}
	}
	slices.SortStableFunc(order, func(x, y string) int { return cmp.Compare(weight[x], weight[y]) })
	return order
}

// round returns the hosts to the oldest builds and to empty databases, and times one patch.
func (p *patching) round(ctx context.Context, command func(order []string) *exec.Cmd) (c patchCost, err error) {
	if err := errors.Join(p.Downgrade(ctx), p.settle(ctx), p.Each(ctx, "etcdctl --command-timeout 1m del --prefix ''; redis-cli flushall")); err != nil {
		return c, err
	}
	cmd, boots := command(p.leadersLast(ctx)), p.Hosts[0].Boots()
	etcd, redis := lab.StartTraffic(ctx, lab.EtcdWriter(p.Dial, p.Addresses("2379"))), lab.StartTraffic(ctx, lab.RedisWriter(p.Dial, p.Addresses("26379")))
	stopped := watchPorts(ctx, p.Dial, p.Addresses("2379"))
	began := time.Now()
	out, err := cmd.CombinedOutput()
	c.took = time.Since(began)
	if err == nil {
		err = p.AwaitHealthy(ctx) // a pause may outlast the command
	}
	c.etcdStopped = stopped()
	etcd.Stop()
	if redis.Stop(); err != nil {
		return c, fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	for _, h := range p.Hosts {
		if h.Boots() != boots+1 {
			return c, fmt.Errorf("%s rebooted %s %d times", cmd, h.Name, h.Boots()-boots)
		}
	}
	lost, err := p.Lost(ctx, etcd, redis)
	c.etcdPause, c.redisPause, c.lost = etcd.Stall, redis.Stall, len(lost)
	return c, errors.Join(err, p.CheckPatched(ctx))
}
