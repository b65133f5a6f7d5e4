package haproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/service/recipes/driver"
)

// This file reaches this host's listener at a virtual address that another host has. Linux delivers any IPv4 packet on the loopback
// device locally, but lets a listener answer from a foreign address only with IP_TRANSPARENT. So the checks set that option while they
// run, as HAProxy does for "bind ... transparent". An address or a local route would instead make the host answer ARP.

// loopback dials any IPv4 address on this host.
var loopback = &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, Control: func(_, _ string, c syscall.RawConn) error {
	var bindErr error
	if err := c.Control(func(fd uintptr) { bindErr = unix.BindToDevice(int(fd), "lo") }); err != nil {
		return err
	}
	return bindErr
}}

// throughThisHost makes the attempts at a virtual address go to this host's listener.
func throughThisHost(front section, b bind, attempts []driver.Attempt) []driver.Attempt {
	remedy := "add 'bind 127.0.0.1:" + b.port + "' to the section '" + front.name + "' in HAProxy's configuration, and reload HAProxy"
	at, err := netip.ParseAddrPort(net.JoinHostPort(b.host, b.port))
	if err != nil || !at.Addr().Is4() {
		return []driver.Attempt{driver.Untried("the section '"+front.name+"' on a host without the virtual address", "", remedy)}
	}
	open := sync.OnceValues(func() (*listener, error) { return listenerAt(at) })
	for i, a := range attempts {
		if a.Try == nil {
			continue
		}
		attempts[i].Step += " through this host"
		attempts[i].Try = func(ctx context.Context) error {
			l, err := open()
			if err != nil {
				return driver.Unreached(fmt.Errorf("%w: %s", err, remedy))
			}
			return l.try(ctx, a.Try)
		}
	}
	return attempts
}

// listener holds copies of the sockets at one address, until this process ends.
type listener struct {
	found  bool
	opaque sockets // those without IP_TRANSPARENT

	mu    sync.Mutex
	users int
}

func (l *listener) try(ctx context.Context, try func(context.Context) error) error {
	if !l.found {
		return errors.New("HAProxy does not listen there")
	}
	defer l.addUsers(-1) // clearing the option needs no privilege
	if err := l.addUsers(1); err != nil {
		return driver.Unreached(fmt.Errorf("set IP_TRANSPARENT at HAProxy's listener: %w", err))
	}
	return try(driver.WithDialer(ctx, loopback))
}

func (l *listener) addUsers(n int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users += n
	for _, fd := range l.opaque {
		if err := unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_TRANSPARENT, min(l.users, 1)); err != nil {
			return err
		}
	}
	return nil
}

func listenerAt(at netip.AddrPort) (*listener, error) {
	fds, err := copyListeners(at)
	if err != nil {
		return nil, err
	}
	l := &listener{found: len(fds) > 0}
	for _, fd := range fds {
		transparent, err := unix.GetsockoptInt(fd, unix.SOL_IP, unix.IP_TRANSPARENT)
		if err != nil {
			return nil, err
		}
		if transparent == 0 {
			l.opaque = append(l.opaque, fd)
		}
	}
	return l, nil
}
