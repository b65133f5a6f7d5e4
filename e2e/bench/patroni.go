package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// patroniHosts is a registered lab.PatroniStack.
type patroniHosts struct {
	*lab.PatroniStack
	password string
}

// withPatroni runs do on three new hosts, with the binaries in bin.
func (b *bench) withPatroni(ctx context.Context, name, root, bin string, do func(patroniHosts) error) (err error) {
	network, err := lab.BootNetwork(ctx, filepath.Join(b.dir, filepath.Base(b.dir)+"-"+name), root, members)
	defer func() { err = errors.Join(err, network.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	network.Firmware = firmware
	var p patroniHosts
	if p.PatroniStack, err = network.StartPatroni(ctx, lab.UsualTimers); err != nil {
		return err
	}
	if p.password, err = network.SetUpTheseus(ctx, bin); err != nil {
		return err
	}
	api, err := network.API(p.password)
	if err != nil {
		return err
	}
	if err := p.Register(ctx, api); err != nil {
		return err
	}
	return do(p)
}

func (p patroniHosts) theseus(ctx context.Context, args string) error {
	if out, err := p.CLI(ctx, p.Hosts[0], p.password, strings.Fields(args)...).CombinedOutput(); err != nil {
		return fmt.Errorf("theseus %s: %w\n%s", args, err, out)
	}
	return nil
}

func (p patroniHosts) maintainLeader(ctx context.Context) error {
	leader, err := p.Leader(ctx)
	if err != nil {
		return err
	}
	if err := p.theseus(ctx, "host maintenance enter --reason bench --wait 10m "+leader.Name); err != nil {
		return err
	}
	if err := sleep.OrErr(ctx, 20*time.Second); err != nil {
		return err
	}
	return p.theseus(ctx, "host maintenance exit "+leader.Name)
}

func (p patroniHosts) patch(ctx context.Context) error {
	if err := p.theseus(ctx, "host patch --yes"); err != nil {
		return err
	}
	for _, h := range p.Hosts {
		if h.Boots() != 2 {
			return fmt.Errorf("%s has rebooted %d times, want once", h.Name, h.Boots()-1)
		}
	}
	return p.Each(ctx, "apt-get --simulate dist-upgrade | grep '^0 upgraded'")
}

// patroni compares what clients notice of a maintenance and of a patch with what they notice of switchovers by hand.
func patroni(ctx context.Context, b *bench) error {
	root, err := b.builder.PatroniRoot(ctx)
	if err != nil {
		return err
	}
	return b.withPatroni(ctx, "patroni", root, b.old, func(p patroniHosts) error {
		updates, err := p.OfferUpdates(ctx)
		if err != nil {
			return err
		}
		var byHand time.Duration
		for round := range members {
			r, err := p.WithClients(ctx, func() error { return p.Switchover(ctx) })
			if err != nil {
				return err
			}
			byHand = max(byHand, r.WritePause)
			clientTable(fmt.Sprint("switchover by hand, round ", round+1), r).print(b)
		}
		compare := func(title string, do func(context.Context) error) error {
			r, err := p.WithClients(ctx, func() error { return do(ctx) })
			if err != nil {
				return err
			}
			t := clientTable(title, r)
			t.aim("the pause, in proportion to the longest by hand", "%.2f", r.WritePause.Seconds()/byHand.Seconds(), 1)
			t.print(b)
			return nil
		}
		if err := compare("maintenance of the leader", p.maintainLeader); err != nil {
			return err
		}
		return compare(fmt.Sprintf("patch with Debian's %d updates and three reboots", updates), p.patch)
	})
}

func clientTable(event string, r lab.ClientReport) *table {
	t := &table{title: "clients of Patroni behind pgbouncer, HAProxy and keepalived, in a " + event}
	t.aim(fmt.Sprintf("lost writes, of %d", r.Writes), "%.0f", float64(r.Lost), 0)
	t.aim(fmt.Sprintf("new read connections that were refused, of %d", r.NewReads), "%.0f", float64(len(r.Refused)), 0)
	if len(r.Refused) > 0 {
		t.add("the first of them", "%q", r.Refused[0])
	}
	t.aim("those that were accepted, and then cut", "%.0f", float64(len(r.Cut)), 0)
	t.add("failed reads on a lasting connection", "%d", r.Reconnects)
	t.add("longest pause of writes", "%.1f s", r.WritePause.Seconds())
	return t
}
