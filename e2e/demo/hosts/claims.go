package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/e2e/lab"
)

// claim prints a statement with the verdict of its checks, and returns their errors.
func claim(statement string, checks ...error) error {
	if err := errors.Join(checks...); err != nil {
		fmt.Println("   FALSE:", statement)
		return err
	}
	fmt.Println("   checked:", statement)
	return nil
}

func (d demo) rebootedOnce() error {
	for _, h := range d.Hosts {
		if reboots := h.Boots() - 1; reboots != 1 {
			return fmt.Errorf("%s has rebooted %d times", h.Name, reboots)
		}
	}
	return nil
}

// wantOut checks the largest number of these hosts on which etcd was down at once, and that it is back on all.
func wantOut(events lab.Events, hosts *lab.Network, want int) error {
	if most, left := events.Outages(hosts.Names(), "etcd"); len(most) != want || len(left) > 0 {
		return fmt.Errorf("of %s, at most %s were out at once, and %s still are; expected %d and none", hosts.Names(), most, left, want)
	}
	return nil
}

func stoppedOne(events lab.Events) error {
	if hosts := slices.Compact(events.Hosts("stop etcd")); len(hosts) != 1 {
		return fmt.Errorf("etcd was stopped on %s", hosts)
	}
	return nil
}

// hasWrites checks that a stopped writer has written something, and that every host of its cluster has all of it.
func hasWrites(ctx context.Context, cluster *lab.Network, w *lab.Traffic) error {
	if len(w.Acknowledged) == 0 {
		return fmt.Errorf("%s have acknowledged no write", cluster.Names())
	}
	for _, h := range cluster.Hosts {
		keys, err := h.Run(ctx, "etcdctl --command-timeout 1m get --prefix --keys-only ''")
		if err != nil {
			return err
		}
		if lost := w.Lost(keys); len(lost) > 0 {
			return fmt.Errorf("%s lacks the acknowledged keys %s", h.Name, lost)
		}
	}
	return nil
}
