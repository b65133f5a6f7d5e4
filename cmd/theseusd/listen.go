package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/theseusd/theseus/upgrader/binary/launch"
	"github.com/theseusd/theseus/upgrader/binary/watcher"
)

func (d *daemon) openListeners(context.Context) (err error) {
	if d.apiListener, err = listener(d.inherited, inheritAPI, d.conf.Listen, d.reclaimPort()); err != nil {
		return err
	}
	d.raftListener, err = listener(d.inherited, inheritRaft, d.conf.RaftListen, 0)
	return err
}

// reclaimPort continues a stopped watcher, and returns how long to wait for the API port to become free. A watcher
// keeps the socket open until it notices that another process has started the daemon.
func (d *daemon) reclaimPort() time.Duration {
	if d.inherited.Again {
		return 0
	}
	watched := watcher.Continue(d.own.Path)
	_, open, _ := d.own.Records().Attempt() // /proc may hide the watcher
	if watched || open {
		return 5 * time.Second
	}
	return 0
}

func listener(inherited *launch.Inheritance, name, address string, limit time.Duration) (net.Listener, error) {
	l, err := inherited.Listener(name)
	if l != nil || err != nil {
		return l, err
	}
	for end := time.Now().Add(limit); ; time.Sleep(launch.BusyPause) {
		l, err = net.Listen("tcp", address)
		if err == nil {
			return l, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) || !time.Now().Before(end) {
			return nil, fmt.Errorf("listen for %s: %w", name, err)
		}
	}
}
