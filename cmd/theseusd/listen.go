package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/upgrader"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

func (d *daemon) openListeners(context.Context) (err error) {
	var lc net.ListenConfig
	if upgrader.NetworkAtRisk(d.conf.DataDir) { // the member must start to undo an update that has taken its address
		lc.Control = bindFreely
	}
	if d.apiListener, err = listener(lc, d.inherited, inheritAPI, d.conf.Listen, d.reclaimPort()); err != nil {
		return err
	}
	d.raftListener, err = listener(lc, d.inherited, inheritRaft, d.conf.RaftListen, 0)
	return err
}

// reclaimPort continues a stopped watcher, and returns how long to wait for the API port to become free. A watcher
// keeps the socket open until it notices that another process has started the daemon.
func (d *daemon) reclaimPort() time.Duration {
	if d.inherited.Again {
		return 0
	}
	watched := binary.ContinueWatchers(d.own.Path)
	_, open, _ := d.own.Records().Attempt() // /proc may hide the watcher
	if watched || open {
		return 5 * time.Second
	}
	return 0
}

func listener(lc net.ListenConfig, inherited *binary.Inheritance, name, address string, limit time.Duration) (net.Listener, error) {
	l, err := inherited.Listener(name)
	if l != nil || err != nil {
		return l, err
	}
	for end := time.Now().Add(limit); ; time.Sleep(binary.BusyPause) {
		l, err = lc.Listen(context.Background(), "tcp", address)
		if err == nil {
			return l, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) || !time.Now().Before(end) {
			return nil, fmt.Errorf("listen for %s: %w", name, err)
		}
	}
}

// bindFreely lets a socket of either family listen on an address that the host lacks.
func bindFreely(_, _ string, c syscall.RawConn) error {
	var refused error
	err := c.Control(func(fd uintptr) { refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_FREEBIND, 1) })
	return errors.Join(err, refused)
}
