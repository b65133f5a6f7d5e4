package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	patchCommand = "host patch --yes --parallel 2 --probation 2s"
	exitUndone   = 7
	packageList  = "{ dpkg --audit; dpkg-query --show; sha256sum /usr/bin/etcd; }"
)

var timestamp = regexp.MustCompile(`^\S+T(\d\d:\d\d:\d\d)\S*`)

func (d demo) patch(ctx context.Context) error {
	fmt.Println("\n1. The archive has Debian's newest OpenSSL, and an etcd that asks for a reboot. A client writes to each cluster.")
	suffix, err := d.Apt.OfferEtcd(ctx, lab.EtcdNeedsReboot)
	if err != nil {
		return err
	}
	events, err := d.follow(ctx, patchCommand, 0, regexp.MustCompile(`n\d: (prepares to reboot|etcd: handed leadership)`))
	if err != nil {
		return err
	}
	patched := d.Each(ctx, d.Installed()+"; dpkg-query --show etcd-server | grep +"+suffix+"$; test ! -e /run/reboot-required")
	return errors.Join(
		claim("every host has the new versions, and has rebooted once", patched, d.rebootedOnce()),
		claim("the clusters went side by side, and each kept two of its three hosts",
			wantOut(events, d.Network, 2), wantOut(events, d.Clusters[0], 1), wantOut(events, d.Clusters[1], 1)),
	)
}

func (d demo) undo(ctx context.Context) error {
	fmt.Println("\n2. The next etcd crashes at its start, and the archive no longer offers the old one.")
	if _, err := d.Apt.OfferEtcd(ctx, lab.EtcdPanics); err != nil {
		return err
	}
	if err := d.Each(ctx, packageList+" > packages"); err != nil {
		return err
	}
	events, err := d.follow(ctx, patchCommand, exitUndone, regexp.MustCompile(`n\d: (installs|undoes)`))
	if err != nil {
		return err
	}
	restored := d.Each(ctx, packageList+" | diff packages -; etcdctl --command-timeout 1m endpoint health")
	return errors.Join(
		claim("the patch stopped etcd on one host only, and halted with exit code 7", stoppedOne(events)),
		claim("that host has its old packages again, and etcd is healthy everywhere", restored),
	)
}

// follow runs the CLI, and prints the lines that match shown. It returns the stops and starts of etcd in that time.
func (d demo) follow(ctx context.Context, command string, wantCode int, shown *regexp.Regexp) (lab.Events, error) {
	if err := d.ClearEvents(); err != nil {
		return nil, err
	}
	fmt.Println("   $ theseus", command)
	cmd := d.CLI(ctx, d.Hosts[0], d.Password, strings.Fields(command+" -o table")...)
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	var all strings.Builder
	for lines := bufio.NewScanner(output); lines.Scan(); {
		fmt.Fprintln(&all, lines.Text())
		if shown.MatchString(lines.Text()) {
			fmt.Println("    ", timestamp.ReplaceAllString(lines.Text(), "$1"))
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != wantCode {
		return nil, errors.Join(err, fmt.Errorf("theseus should have exited with %d; it printed:\n%s", wantCode, &all))
	}
	return d.Events()
}

// underWriters plays an act while a client writes to each cluster, and then looks for their writes on every host.
func (d demo) underWriters(ctx context.Context, act func(context.Context) error) error {
	if err := d.Admin.AwaitHealthy(ctx, "etcd"); err != nil {
		return err
	}
	if err := d.Each(ctx, "etcdctl --command-timeout 1m del --prefix ''"); err != nil { // each act writes the same keys
		return err
	}
	var writers []*lab.Traffic
	for _, cluster := range d.Clusters {
		writers = append(writers, lab.StartTraffic(ctx, lab.EtcdWriter(d.Dial, cluster.Addresses("2379"))))
	}
	err := act(ctx)
	for _, w := range writers {
		w.Stop()
	}
	if err != nil {
		return err
	}
	var acknowledged, failed int
	var pause time.Duration
	for i, w := range writers {
		acknowledged += len(w.Acknowledged)
		failed += w.Failed
		pause = max(pause, w.Stall)
		err = errors.Join(err, hasWrites(ctx, d.Clusters[i], w))
	}
	err = claim(fmt.Sprintf("none of %d acknowledged writes is lost", acknowledged), err)
	fmt.Printf("   The clients try each host in turn, even one that is down: %d writes failed, and the longest pause was %.1f s.\n",
		failed, pause.Seconds())
	return err
}
