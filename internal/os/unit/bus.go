// Package unit inspects, stops and starts a service through systemd's D-Bus interface. Root uses
// systemd's private socket, which needs no bus daemon. Other users can only read, through the bus.
package unit

import (
	"bufio"
	"cmp"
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

const privateSocket = "/run/systemd/private"

// connection is a connection to systemd.
type connection struct {
	conn   *systemd.Conn
	raw    *dbus.Conn  // that of conn
	socket os.FileInfo // nil if it goes through the bus daemon
	close  context.CancelFunc
}

// connect returns a spare connection or a new one. The connection outlives ctx.
func connect(ctx context.Context) (_ *connection, err error) {
	c := &connection{}
	root := os.Geteuid() == 0
	if root {
		c.socket, _ = os.Stat(privateSocket) // the dial reports the error
	}
	if spare := spares.take(c.socket); spare != nil {
		return spare, nil
	}
	var open context.Context
	open, c.close = context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, c.close)()
	if root {
		c.raw, err = dialPrivate(open, privateSocket)
	} else {
		c.raw, err = dbus.ConnectSystemBus(dbus.WithContext(open), dbus.WithAuth(byUserID()))
	}
	if err == nil { // the library would dial twice, for calls and for signals
		c.conn, err = systemd.NewConnection(func() (*dbus.Conn, error) { return c.raw, nil })
	}
	if err != nil {
		c.close()
		return nil, cmp.Or(ctx.Err(), err)
	}
	return c, nil
}

// bus holds the connection of one operation, from its first call on.
type bus struct{ *connection }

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

// release ends the operation.
func (b *bus) release() {
	switch {
	case b.connection == nil:
	case b.socket == nil:
		b.close()
	default:
		spares.add(b.connection)
	}
	b.connection = nil
}

// call runs do with a connection to systemd. If the connection breaks, as it does when an update re-executes
// systemd, call reconnects and retries until ctx ends. It must therefore be safe to run do more than once.
func (b *bus) call(ctx context.Context, do func(*systemd.Conn) error) (err error) {
	for again := false; ; again = true {
		if b.connection == nil {
			b.connection, err = connect(ctx)
		}
		if b.connection != nil {
			if err = b.try(ctx, do); err == nil || isAnswer(err) {
				return err
			}
		} else if !again {
			return fmt.Errorf("connect to systemd: %w", err)
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return fmt.Errorf("systemd does not answer: %w", err)
		}
	}
}

// try runs do once, and drops a broken connection.
func (b *bus) try(ctx context.Context, do func(*systemd.Conn) error) error {
	defer context.AfterFunc(ctx, b.close)() // a write to a frozen systemd would block
	err := do(b.conn)
	if err != nil && !isAnswer(err) {
		b.close()
		b.connection = nil
	}
	return err
}

func isAnswer(err error) bool { return errors.As(err, new(dbus.Error)) }
