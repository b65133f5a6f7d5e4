// Package unit inspects, stops and starts a service through systemd's D-Bus interface. Root uses
// systemd's private socket, which needs no bus daemon. Other users can only read, through the bus.
package unit

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// bus is a connection to systemd, for one operation.
type bus struct {
	conn *systemd.Conn
	raw  *dbus.Conn // that of conn
}

func (b *bus) dial(ctx context.Context) (err error) {
	if os.Geteuid() == 0 {
		b.raw, err = dialPrivate(ctx, "/run/systemd/private")
	} else {
		b.raw, err = dbus.ConnectSystemBus(dbus.WithContext(ctx), dbus.WithAuth(byUserID()))
	}
	if err != nil {
		return err
	}
	// The library dials twice, for calls and for signals. One connection does both, and systemd sets up all its objects for each.
	b.conn, err = systemd.NewConnection(func() (*dbus.Conn, error) { return b.raw, nil })
	return err
}

func byUserID() dbus.Auth { return dbus.AuthExternal(strconv.Itoa(os.Geteuid())) }

// bufferedSocket spares the library a system call for each field of a header.
type bufferedSocket struct {
	*bufio.Reader
	io.WriteCloser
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
	conn, err := dbus.NewConn(bufferedSocket{bufio.NewReader(socket), socket}, dbus.WithContext(ctx))
	if err == nil {
		err = conn.Auth([]dbus.Auth{byUserID()})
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
			err = b.dial(ctx)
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
