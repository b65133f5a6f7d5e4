// Command hosts boots six Debian hosts with two etcd clusters. Under writers, Theseus patches and reboots both clusters
// side by side, and then undoes a bad update. The demo measures each of its claims on the hosts, and exits 0 only if all
// hold. Timings do not affect the exit status. It needs root.
//
// With KEEP=1 in the environment, the hosts stay up until the demo is interrupted.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

const (
	limit    = time.Hour       // for the set-up and the acts, including builds
	firmware = 5 * time.Second // how long a rebooting host stays off
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	command := run
	if filepath.Base(os.Args[0]) == "offer" {
		command = offer
	}
	if err := command(ctx); err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// demo is the state of one run.
type demo struct{ *lab.EtcdEstate }

func run(untilSignal context.Context) (err error) {
	reaper, err := localrun.StartReaper("theseus-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, reaper.End()) }()
	ctx, cancel := context.WithTimeoutCause(untilSignal, limit, fmt.Errorf("the demo took longer than %s", limit))
	defer cancel()
	root, bin, err := build(ctx, reaper.Dir)
	if err != nil {
		return err
	}
	fmt.Println("Booting six hosts in containers. n1 to n3 are one cluster of Debian's etcd, and n4 to n6 another.")
	fmt.Println("On each: theseus setup; theseus service register --yes; theseus host enable")
	network, err := lab.BootNetwork(ctx, filepath.Join(reaper.Dir, filepath.Base(reaper.Dir)), root, 6)
	defer func() { err = errors.Join(err, network.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	network.Firmware = firmware
	estate, err := network.InstallEtcdEstate(ctx, root, bin)
	if err != nil {
		return err
	}
	d := demo{estate}
	for _, act := range []func(context.Context) error{d.patch, d.undo} {
		if err := d.underWriters(ctx, act); err != nil {
			return err
		}
	}
	if os.Getenv("KEEP") == "1" {
		return d.keep(untilSignal, reaper.Dir)
	}
	fmt.Println("\nTo try it yourself on these hosts, with the dashboard: make demo-hosts KEEP=1")
	return nil
}

// build returns the directories of the hosts' root and of Theseus's binaries.
func build(ctx context.Context, dir string) (root, bin string, err error) {
	fmt.Println("Building Theseus, and a small Debian that is kept in .build.")
	builder, err := lab.NewBuilder(dir)
	if err != nil {
		return "", "", err
	}
	installed := make(chan error)
	go func() {
		var err error
		root, err = builder.HostRoot(ctx)
		installed <- err
	}()
	bin, err = builder.Binaries(ctx, lab.Build{Version: "1.4.0"})
	err = errors.Join(err, <-installed)
	return root, bin, err
}
