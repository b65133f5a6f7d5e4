// Package unit inspects, stops and starts a service through systemd's D-Bus interface. Root uses
// systemd's private socket, which needs no bus daemon. Other users can only read, through the bus.
package unit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// bus is a connection to systemd, for one operation.
type bus struct{ conn *systemd.Conn }

func dial(ctx context.Context) (*systemd.Conn, error) {
	if os.Geteuid() != 0 {
		return systemd.NewSystemConnectionContext(ctx)
	}
	// The library dials twice, for calls and for signals. One connection does both, and systemd sets up all its objects for each.
	return systemd.NewConnection(sync.OnceValues(func() (*dbus.Conn, error) { return dialPrivate(ctx, "/run/systemd/private") }))
}

// dialPrivate connects to systemd's private socket, and returns only after systemd has read the last
// authentication message. systemd never answers a call that it receives in the same read as that message,
// which can happen when it is busy.
func dialPrivate(ctx context.Context, path string) (*dbus.Conn, error) {
	socket, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	for errors.Is(err, unix.ECONNREFUSED) && sleep.For(ctx, 50*time.Millisecond) { // systemd re-executes itself
		socket, err = net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	}
	if err != nil {
		return nil, err
	}
	conn, err := dbus.NewConn(socket, dbus.WithContext(ctx))
	if err == nil {
		err = conn.Auth([]dbus.Auth{dbus.AuthExternal(strconv.Itoa(os.Geteuid()))})
	}
	for err == nil && unread(socket) > 0 {
		err = sleep.OrErr(ctx, 200*time.Microsecond)
	}
	if err != nil {
		socket.Close()
		return nil, err
	}
	return conn, nil
}

// unread returns the size of the data that the peer has yet to read; 0 once the socket is closed.
func unread(socket *net.UnixConn) (size int) {
	if raw, err := socket.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { size, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	}
	return size
}

func (b *bus) close() {
	if b.conn != nil {
		b.conn.Close()
		b.conn = nil
	}
}

// call runs do with a connection to systemd. If the connection breaks, as it does when an update re-executes
// systemd, call reconnects and retries until ctx ends. It must therefore be safe to run do more than once.
func (b *bus) call(ctx context.Context, do func(*systemd.Conn) error) (err error) {
	for again := false; ; again = true {
		if b.conn == nil {
			b.conn, err = dial(ctx)
		}
		if b.conn != nil {
			if err = do(b.conn); err == nil || errors.As(err, new(dbus.Error)) {
				return err
			}
		} else if !again {
			return fmt.Errorf("connect to systemd: %w", err)
		}
		if b.close(); !sleep.For(ctx, 50*time.Millisecond) {
			return fmt.Errorf("systemd does not answer: %w", err)
		}
	}
}
