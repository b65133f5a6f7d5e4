package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

const (
	listRounds = 5
	// listRest lets the hosts end the refreshes that a list has begun.
	listRest = 15 * time.Second
)

// listing is one run of `theseus host list`.
type listing struct {
	took    time.Duration
	unknown int // the hosts whose state is missing
}

// list times the table of `host list` on many booted hosts, beside that of one host.
func list(ctx context.Context, b *bench) (err error) {
	root, err := b.builder.HostRoot(ctx)
	if err != nil {
		return err
	}
	n, err := lab.BootNetwork(ctx, filepath.Join(b.dir, filepath.Base(b.dir)+"-list"), root, *fleetSize)
	defer func() { err = errors.Join(err, n.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	n.AfterJoin = "ln -sf /share/bin/* /usr/local/bin" // the disks are in memory, and a hundred copies would take 7 GB
	password, err := enableWithUpdate(ctx, n, b.old)
	if err != nil {
		return err
	}
	var one, all []listing
	for range listRounds {
		sleep.For(ctx, listRest)
		single, err := listHosts(ctx, n, password, "--on", "n1")
		if err != nil {
			return err
		}
		whole, err := listHosts(ctx, n, password)
		if err != nil {
			return err
		}
		one, all = append(one, single), append(all, whole)
	}
	took := func(l listing) float64 { return millis(l.took) }
	t := table{title: fmt.Sprintf("host list in a cluster of %d booted hosts, medians of %d", len(n.Hosts), listRounds)}
	t.add("one host", "%.0f ms", median(one, took))
	t.aim("all hosts", "%.0f ms", median(all, took), 1000)
	t.aim("  hosts without a state", "%.0f", median(all, func(l listing) float64 { return float64(l.unknown) }), 0)
	t.print(b)
	return nil
}

// enableWithUpdate sets Theseus up on hosts that have an update pending.
func enableWithUpdate(ctx context.Context, n *lab.Network, bin string) (password string, err error) {
	apt := n.NewRepository()
	const install = "echo '" + lab.RepositorySource + "' > /etc/apt/sources.list; apt-get update -qq; apt-get install -y -qq notes"
	for i, script := range []string{install, "apt-get update -qq"} {
		if err := apt.Publish(ctx, lab.NotesDeb(fmt.Sprint(i), "")); err != nil {
			return "", err
		}
		if err := n.Each(ctx, script); err != nil {
			return "", err
		}
	}
	if password, err = n.SetUpTheseus(ctx, bin); err != nil {
		return "", err
	}
	for _, h := range n.Hosts {
		if _, err := h.Run(ctx, "theseus host enable"); err != nil {
			return "", err
		}
	}
	return password, nil
}

func listHosts(ctx context.Context, n *lab.Network, password string, flags ...string) (l listing, err error) {
	cmd := n.CLI(ctx, n.Hosts[0], password, slices.Concat([]string{"host", "list", "--quick", "-o", "json"}, flags)...)
	began := time.Now()
	out, err := cmd.Output()
	l.took = time.Since(began)
	if err != nil {
		return l, fmt.Errorf("%s: %w", cmd, err)
	}
	var hosts []model.Host
	err = json.Unmarshal(out, &hosts)
	for _, h := range hosts {
		if h.Unknown != "" {
			l.unknown++
		}
	}
	return l, err
}
