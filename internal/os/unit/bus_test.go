package unit

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"
)

// The server delays its reads, as a busy systemd does.
func TestDialPrivate_SendsBEGINSeparately(t *testing.T) {
	path := t.TempDir() + "/private"
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	last := make(chan string, 1)
	go func() {
		defer close(last)
		c, err := l.Accept()
		for buffer, n := make([]byte, 4096), 0; err == nil; {
			time.Sleep(20 * time.Millisecond)
			n, err = c.Read(buffer)
			switch line := strings.TrimLeft(string(buffer[:n]), "\x00"); {
			case line == "AUTH\r\n":
				c.Write([]byte("REJECTED EXTERNAL\r\n"))
			case strings.HasPrefix(line, "AUTH"):
				c.Write([]byte("OK 0123\r\n"))
			case strings.HasPrefix(line, "NEGOTIATE"):
				c.Write([]byte("AGREE_UNIX_FD\r\n"))
			case line != "":
				last <- line
				return
			}
		}
	}()
	conn, err := dialPrivate(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.BusObject().Go("org.freedesktop.DBus.Peer.Ping", dbus.FlagNoReplyExpected, nil)
	if got := <-last; got != "BEGIN\r\n" {
		t.Errorf("the last read of the authentication has %q", got)
	}
}

func TestDialPrivate_WaitsWhileRefused(t *testing.T) {
	path := t.TempDir() + "/private"
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := dialPrivate(ctx, path); err == nil || ctx.Err() == nil {
		t.Errorf("it gave up early: %v", err)
	}
}
