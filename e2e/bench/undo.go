package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

var undoRounds = flag.Int("undo-rounds", 5, "the number of rounds in the measure undo")

// timeOutages makes kv note the time of each stop and start.
const timeOutages = `mkdir -p /etc/systemd/system/kv.service.d
printf '[Service]\nExecStartPre=%s\nExecStopPost=%s\n' /usr/local/bin/stamp{,} > /etc/systemd/system/kv.service.d/stamp.conf
printf '#!/bin/sh\ndate +%%s%%N >> /run/stamps\n' > /usr/local/bin/stamp; chmod +x /usr/local/bin/stamp; systemctl daemon-reload`

// undoCost holds the durations of runs, and for how long kv was stopped on each of their hosts.
type undoCost struct{ took, stopped []time.Duration }

// undo patches kv alternately without and with a way back, which has to be repacked each time, and then undoes the patch.
func undo(ctx context.Context, b *bench) (err error) {
	root, err := b.builder.HostRoot(ctx)
	if err != nil {
		return err
	}
	n, err := lab.BootNetwork(ctx, filepath.Join(b.dir, filepath.Base(b.dir)+"-undo"), root, members)
	defer func() { err = errors.Join(err, n.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	u := undoing{Network: n, builder: b.builder, apt: n.NewRepository()}
	if err := u.prepare(ctx, b.old); err != nil {
		return err
	}
	var without, with, back undoCost
	for i := range *undoRounds {
		if err := u.patch(ctx, 2*i+1, false, &without); err != nil {
			return err
		}
		if err := u.patch(ctx, 2*i+2, true, &with); err != nil {
			return err
		}
		if err := u.run(ctx, "undo", &back); err != nil {
			return err
		}
	}
	t := &table{title: fmt.Sprintf("a patch of one service on three hosts, medians of %d alternating rounds", *undoRounds)}
	t.add("service stopped, without undo", "%.0f ms", median(without.stopped, millis))
	t.aim("  with undo", "%.0f ms", median(with.stopped, millis), 1.1*median(without.stopped, millis)) // a tenth is noise
	t.add("  in `host undo`", "%.0f ms", median(back.stopped, millis))
	t.add("the whole run, without undo", "%.1f s", median(without.took, time.Duration.Seconds))
	t.add("  with undo", "%.1f s", median(with.took, time.Duration.Seconds))
	t.add("  `host undo`", "%.1f s", median(back.took, time.Duration.Seconds))
	t.print(b)
	return nil
}

type undoing struct {
	*lab.Network
	builder  *lab.Builder
	apt      *lab.Repository
	api      *lab.HostAPI
	password string
}

func (u *undoing) prepare(ctx context.Context, bin string) (err error) {
	if err := u.InstallEvents(ctx); err != nil {
		return err
	}
	if u.password, err = u.SetUpTheseus(ctx, bin); err != nil {
		return err
	}
	if u.api, err = u.API(u.password); err != nil {
		return err
	}
	if err := u.InstallKV(ctx, u.builder, u.apt); err != nil {
		return err
	}
	return u.Each(ctx, timeOutages)
}

func (u *undoing) patch(ctx context.Context, build int, keep bool, cost *undoCost) error {
	kv, err := u.builder.KVDeb(ctx, fmt.Sprint("1.0.", build), "", "")
	if err != nil {
		return err
	}
	if err := u.apt.Publish(ctx, kv); err != nil {
		return err
	}
	if err := u.Each(ctx, fmt.Sprint("theseus host enable --undo=", keep)); err != nil {
		return err
	}
	return u.run(ctx, "patch", cost)
}

func (u *undoing) run(ctx context.Context, verb string, cost *undoCost) error {
	if err := u.api.AwaitHealthy(ctx, "kv"); err != nil {
		return err
	}
	began := time.Now()
	if out, err := u.CLI(ctx, u.Hosts[0], u.password, "host", verb, "--yes", "--probation", "0").CombinedOutput(); err != nil {
		return fmt.Errorf("host %s: %w\n%s", verb, err, out)
	}
	cost.took = append(cost.took, time.Since(began))
	for _, h := range u.Hosts {
		out, err := h.Run(ctx, `echo $(($(tail -n 1 /run/stamps) - $(head -n 1 /run/stamps)))ns; rm /run/stamps`)
		if err != nil {
			return err
		}
		stopped, err := time.ParseDuration(out)
		if err != nil {
			return err
		}
		cost.stopped = append(cost.stopped, stopped)
	}
	return nil
}
