package main

import (
	"context"
	"sync"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/self"
)

// keepOldData copies the data of a release before fsm.OldestLevel, before this build writes to it. The copy is named
// after the old release's last process, so a repeated start keeps it, and a return to that release leads to a new one.
func (d *daemon) keepOldData(context.Context) error {
	if d.inherited.Again { // the trial run has refused such data
		return nil
	}
	id, err := datadir.LoadIdentity(d.conf.DataDir)
	if err != nil {
		return err
	}
	r, err := store.Peek(d.conf.DataDir, id.ID)
	if err != nil || !r.Old() {
		return err
	}
	// The watcher of a turn that the old release has left open would put its binary back.
	if err := d.own.Records().Close(); err != nil {
		return err
	}
	kept, err := datadir.Keep(d.conf.DataDir, r.Boot)
	if err == nil {
		d.log.Warn("this data is from a release before 1.8, and a copy is kept", "protocol-level", r.Level, "directory", kept)
	}
	return err
}

// raiseOldData waits until such data is at this build's protocol level.
func (d *daemon) raiseOldData(ctx context.Context) error {
	n := &node.Node{Self: d.self, Records: d.store, Cluster: d.node}
	// A member may have been stopped for longer than its certificate lives, and no client could then read why it waits.
	renew := sync.OnceFunc(func() { d.node.RenewCertificates(ctx) })
	return self.Raiser{Node: n, Waits: func(reason string) {
		renew()
		text := "its data is from a release before 1.8, and is not converted yet, because " + reason
		d.api.Awaits(text)
		d.manager.Say("STATUS=" + text)
		d.log.Warn("waiting to convert the data", "reason", reason, "limit", self.RaiseLimit)
	}}.Raise(ctx)
}
