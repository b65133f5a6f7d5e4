package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// pictureEstate boots three etcd clusters, and takes a picture in the middle of their patch.
func pictureEstate(ctx context.Context, w *lab.Builder, out string) (err error) {
	root, err := w.HostRoot(ctx)
	if err != nil {
		return err
	}
	bin, err := w.Binaries(ctx, lab.Build{Version: "1.4.0"})
	if err != nil {
		return err
	}
	network, err := lab.BootNetwork(ctx, filepath.Join(w.Dir, filepath.Base(w.Dir)), root, 9)
	defer func() { err = errors.Join(err, network.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	e, err := network.InstallEtcdEstate(ctx, root, bin)
	if err != nil {
		return err
	}
	if err := patchHalfway(ctx, e); err != nil {
		return err
	}
	dashboard := e.Admin.Dashboard(e.Hosts[0])
	defer dashboard.Close()
	b, err := browser.Start(ctx)
	if err != nil {
		return err
	}
	defer b.Close()
	p, err := openDashboard(b, dashboard.URL, e.Password, browser.Desk)
	if err != nil {
		return err
	}
	return inSequence(
		func() error { return p.Visit("Estate") },
		func() error { return p.Await("Hosts by label") },
		func() error { return p.Await("Hosts by cluster") },
		func() error { return p.Await("Pause") },
		func() error { return p.Picture(filepath.Join(out, "estate-light.png")) },
	)
}

// patchHalfway patches staging and one host of each production cluster, and holds the next two in their installation.
func patchHalfway(ctx context.Context, e *lab.EtcdEstate) error {
	const installation = `sed -i '1a event install; [ $(grep -c install /share/events) -le 5 ] || gate late' DEBIAN/postinst
		sed -i '1a PATH=$PATH:/usr/local/bin' DEBIAN/postinst; `
	if _, err := e.Apt.OfferEtcd(ctx, installation+lab.EtcdNeedsReboot); err != nil {
		return err
	}
	if err := e.CloseGate("late"); err != nil {
		return err
	}
	running, end := context.WithCancelCause(ctx)
	defer end(nil) // the run goes on without the CLI
	go func() {
		end(runAll(running, e, "host label n1 n2 n3 env=staging", "host label n4 n5 n6 n7 n8 n9 env=production",
			"host patch --yes --first env=staging --bake 30s --parallel 10 --probation 3s"))
	}()
	return lab.Until(running, "two hosts of production to install together", func() (bool, error) {
		events, err := e.Events()
		return len(events.Hosts("at-late")) == 2, err
	})
}

func runAll(ctx context.Context, e *lab.EtcdEstate, commands ...string) error {
	for _, command := range commands {
		if out, err := e.CLI(ctx, e.Hosts[0], e.Password, strings.Fields(command)...).CombinedOutput(); err != nil {
			return fmt.Errorf("theseus %s: %w: %s", command, err, out)
		}
	}
	return nil
}
