package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const backfillRows = 1_000_000

// backfillSample is the state of a backfill at one moment.
type backfillSample struct {
	at     time.Time
	done   int64
	memory []float64 // of each host's daemon, in MiB
}

// backfill ships the release of examples/shop that fills a column in the background.
func backfill(ctx context.Context, b *bench) error {
	return b.withShopRoot(ctx, 4, func(_ string, n *lab.Network) (err error) {
		f := &backfilling{}
		if f.Shop, err = lab.NewShop(b.builder, n); err != nil {
			return err
		}
		if err := f.prepare(ctx, b.old); err != nil {
			return err
		}
		if err := f.ship(ctx, "1.2.0", "--mode", "background"); err != nil {
			return err
		}
		writer := lab.StartTraffic(ctx, func(int) error { return f.Order(f.Backend.IP, "tea") })
		samples, err := f.follow(ctx)
		writer.Stop()
		if err != nil {
			return err
		}
		left, err := f.SQL(ctx, "SELECT count(*) FROM shop_order WHERE cents IS NULL")
		if err != nil {
			return err
		}
		if left != "0" {
			return fmt.Errorf("the backfill has left %s rows", left)
		}
		backfillTable(samples, writer).print(b)
		return nil
	})
}

func backfillTable(samples []backfillSample, writer *lab.Traffic) *table {
	first, last := samples[0], samples[len(samples)-1]
	figures := map[int64]bool{}
	var growth float64
	for _, s := range samples {
		figures[s.done] = true
		for host, memory := range s.memory {
			growth = max(growth, memory-first.memory[host])
		}
	}
	t := &table{title: fmt.Sprintf("a backfill of %d rows in the background, sampled each second", backfillRows)}
	t.add("time", "%.0f s", last.at.Sub(first.at).Seconds())
	t.add("different figures of progress", "%d in %d samples", len(figures), len(samples))
	t.add("memory of the largest daemon, at the start and at the end", "%.1f and %.1f MiB",
		slices.Max(first.memory), slices.Max(last.memory))
	t.add("largest growth of a daemon's memory", "%.1f MiB", growth)
	t.add("failed writes of a client", "%d of %d", writer.Failed, writer.Failed+len(writer.Acknowledged))
	return t
}

type backfilling struct {
	*lab.Shop
	api      *lab.HostAPI
	password string
}

// prepare leaves the hosts on the release that has added the column.
func (f *backfilling) prepare(ctx context.Context, bin string) (err error) {
	if f.password, err = f.SetUpTheseus(ctx, bin); err != nil {
		return err
	}
	if f.api, err = f.API(f.password); err != nil {
		return err
	}
	if err := f.Start(ctx); err != nil {
		return err
	}
	if err := f.AddOrders(ctx, backfillRows); err != nil {
		return err
	}
	if err := f.Adopt(ctx); err != nil {
		return err
	}
	return f.ship(ctx, "1.1.0", "--soak", "0")
}

func (f *backfilling) ship(ctx context.Context, release string, options ...string) error {
	file, err := f.Package(ctx, release, release, "")
	if err != nil {
		return err
	}
	if err := f.api.AwaitHealthy(ctx, "shop"); err != nil {
		return err
	}
	args := append([]string{"system", "upgrade", file, "--probation", "1s"}, options...)
	return runCommand(f.CLI(ctx, f.Hosts[0], f.password, args...))
}

// follow takes samples until the backfill is done.
func (f *backfilling) follow(ctx context.Context) (samples []backfillSample, err error) {
	for {
		progress, err := lab.AskHosts[model.MigrationReport](ctx, f.api, "/upgradeprogress")
		if err != nil {
			return nil, err
		}
		s := backfillSample{at: time.Now(), done: progress.Done}
		if s.memory, err = f.daemonMemory(ctx); err != nil {
			return nil, err
		}
		samples = append(samples, s)
		switch progress.State {
		case "done":
			return samples, nil
		case "failed":
			return nil, fmt.Errorf("the backfill has failed: %+v", progress)
		}
		time.Sleep(time.Second)
	}
}

// daemonMemory returns RssAnon of each host's daemon, in MiB.
func (f *backfilling) daemonMemory(ctx context.Context) (all []float64, err error) {
	const script = `pid=$(systemctl show theseusd --property MainPID --value)
awk '/^RssAnon/ { print $2 / 1024 }' /proc/$pid/status`
	for _, h := range f.Hosts {
		out, err := h.Run(ctx, script)
		if err != nil {
			return nil, err
		}
		memory, err := strconv.ParseFloat(out, 64)
		if err != nil {
			return nil, err
		}
		all = append(all, memory)
	}
	return all, nil
}
