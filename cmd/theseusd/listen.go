package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/theseusd/theseus/upgrader/binary/launch"
)

func (d *daemon) openListeners(context.Context) (err error) {
	if d.apiListener, err = listener(d.inherited, inheritAPI, d.conf.Listen, d.portLimit()); err != nil {
		return err
	}
	d.raftListener, err = listener(d.inherited, inheritRaft, d.conf.RaftListen, 0)
	return err
}

// portLimit returns how long to wait for the API port to become free. During an attempt, the watcher keeps
// the socket open until it notices that another process has started the daemon.
func (d *daemon) portLimit() time.Duration {
	if d.own != nil {
		if _, open, err := d.own.Records().Attempt(); err == nil && open {
			return 5 * time.Second
		}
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
