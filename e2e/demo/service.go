package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// upgradeService adopts the example service, and under load reverts a bad version and installs a good one.
func (d *demo) upgradeService(ctx context.Context) (err error) {
	d.printf("Starting the example service kv 1.0.0 on each host, and a client that keeps writing to it.")
	program, err := d.builder.KVProgram(ctx)
	if err != nil {
		return err
	}
	kv, err := d.cluster.StartKV(ctx, program, "1.0.0")
	defer func() { err = errors.Join(err, kv.Close(context.WithoutCancel(ctx))) }()
	if err != nil {
		return err
	}
	adopted, err := d.servicePackage(ctx, lab.KVBuild{Version: "1.0.0"})
	if err != nil {
		return err
	}
	if err := kv.Adopt(ctx, adopted, d.key+".pub"); err != nil {
		return err
	}
	load := kv.StartLoad(ctx, pace)
	err = d.rollService(ctx, kv, lab.KVBuild{Version: "1.0.1", Fault: "exits"}, model.OutcomeFailed, "1.0.0")
	if err == nil {
		err = d.rollService(ctx, kv, lab.KVBuild{Version: "1.1.0"}, model.OutcomeCompleted, "1.1.0")
	}
	if load.Stop(); err != nil {
		return err
	}
	if len(load.TwoDown) > 0 {
		return fmt.Errorf("two instances of kv were down at once: %s", strings.Join(load.TwoDown, ", "))
	}
	if err := load.Lost(ctx); err != nil {
		return err
	}
	d.printf("   Meanwhile kv acknowledged %d writes and lost none; %d failed", load.Acknowledged, load.Failed)
	for _, h := range kv.Hosts {
		if _, err := d.cluster.CLI(ctx, h.Member, "service", "release", "kv", "--root", h.Root()); err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) servicePackage(ctx context.Context, b lab.KVBuild) (string, error) {
	return d.builder.KVPackage(ctx, filepath.Join(d.old, "theseus"), d.key, b)
}

// rollService upgrades kv to b, and checks the outcome and the version on every host.
func (d *demo) rollService(ctx context.Context, kv *lab.KV, b lab.KVBuild, outcome model.Outcome, version string) error {
	if b.Fault != "" {
		d.printf("\n1. A bad version: kv %s %s at its start. Only one host tries it.", b.Version, b.Fault)
	} else {
		d.printf("\n2. A good version: kv %s goes to one host at a time.", b.Version)
	}
	file, err := d.servicePackage(ctx, b)
	if err != nil {
		return err
	}
	m := d.cluster.Members[0]
	if err := d.cluster.Staged(ctx, m, file); err != nil {
		return err
	}
	if err := d.cluster.Run(ctx, m, `{"probation":"1s"}`); err != nil {
		return err
	}
	end, err := d.cluster.Follow(ctx, d.narrate)
	if err != nil {
		return err
	}
	if err := kv.AwaitHealthy(ctx); err != nil {
		return err
	}
	if running := kv.Versions(ctx); end.Outcome != outcome || slices.ContainsFunc(running, func(v string) bool { return v != version }) {
		return fmt.Errorf("the upgrade is %s and the hosts run %q: expected %s and %s", end.Outcome, running, outcome, version)
	}
	_, err = d.cluster.CLI(ctx, m, "system", "upgrade", "unstage")
	return err
}
