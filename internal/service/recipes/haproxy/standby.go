package haproxy

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/service/recipes/driver"
)

// This file reaches this host's listener at a virtual address that another host has. Linux delivers any IPv4 packet on the loopback
// device locally, but lets a listener answer from a foreign address only with IP_TRANSPARENT. So the checks set that option while they
// run, as HAProxy does for "bind ... transparent". An address or a local route would instead make the host answer ARP.

// worker is the PID of HAProxy's worker process.
type worker int

// workerOf reads the answer to show info.
func workerOf(info string) (w worker) {
	_, rest, _ := strings.Cut(info, "\nPid: ")
	fmt.Sscan(rest, &w) // no process has the PID 0
	return w
}

// loopback dials any IPv4 address on this host.
var loopback = &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, Control: func(_, _ string, c syscall.RawConn) error {
	var bindErr error
	if err := c.Control(func(fd uintptr) { bindErr = unix.BindToDevice(int(fd), "lo") }); err != nil {
		return err
	}
	return bindErr
}}

// redirect makes the attempts at a virtual address go to this worker.
func (w worker) redirect(front section, b bind, attempts []driver.Attempt) []driver.Attempt {
	l, err := w.listenerAt(net.JoinHostPort(b.host, b.port))
	if err != nil {
		remedy := fmt.Sprintf("%v: add 'bind 127.0.0.1:%s' to it in HAProxy's configuration, and reload HAProxy", err, b.port)
		return []driver.Attempt{driver.Untried("the section '"+front.name+"' on a host without the virtual address", "", remedy)}
	}
	for i, a := range attempts {
		if a.Try != nil {
			attempts[i].Step += " through this host"
			attempts[i].Try = func(ctx context.Context) error { return l.try(ctx, a.Try) }
		}
	}
	return attempts
}

// listener holds copies of a worker's sockets at one address, until this process ends.
type listener struct {
	found  bool
	opaque []int // the sockets without IP_TRANSPARENT

	mu    sync.Mutex
	users int
}

func (l *listener) try(ctx context.Context, try func(context.Context) error) error {
	if !l.found {
		return errors.New("HAProxy does not listen there")
	}
	defer l.addUsers(-1) // clearing the option needs no privilege
	if err := l.addUsers(1); err != nil {
		return driver.Inconclusive(fmt.Errorf("set IP_TRANSPARENT at HAProxy's listener: %w", err))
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

func (w worker) listenerAt(address string) (*listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().Is4() {
		return nil, errors.New("that needs an IPv4 address")
	}
	sockets, err := listeningAt(at)
	if err != nil {
		return nil, err
	}
	fds, err := w.copySockets(sockets)
	if err != nil {
		return nil, fmt.Errorf("HAProxy's sockets are out of reach (%w)", err)
	}
	l := &listener{found: len(sockets) > 0}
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

// listeningAt returns the sockets that listen at an address, as /proc/PID/fd names them.
func listeningAt(at netip.AddrPort) (map[string]bool, error) {
	table, err := os.Open("/proc/thread-self/net/tcp")
	if err != nil {
		return nil, err
	}
	defer table.Close()
	const local, state, inode, listening = 1, 3, 9, "0A"
	wanted := fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(at.Addr().AsSlice()), at.Port())
	sockets := map[string]bool{}
	lines := bufio.NewScanner(table)
	lines.Scan() // the header
	for lines.Scan() {
		columns := strings.Fields(lines.Text())
		if len(columns) <= inode || columns[state] != listening { // the listeners come first
			break
		}
		if columns[local] == wanted {
			sockets["socket:["+columns[inode]+"]"] = true
		}
	}
	return sockets, lines.Err()
}

// copySockets returns descriptors for some of the worker's sockets. It touches no client's connection.
func (w worker) copySockets(sockets map[string]bool) (fds []int, err error) {
	process, err := unix.PidfdOpen(int(w), 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(process)
	dir, err := os.Open(fmt.Sprintf("/proc/%d/fd", w))
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	for len(fds) < len(sockets) {
		names, err := dir.Readdirnames(1) // a busy worker has very many, and its listeners have low numbers
		if err != nil {
			return nil, fmt.Errorf("its process %d shows no such listener: %w", w, err)
		}
		if target, _ := os.Readlink(dir.Name() + "/" + names[0]); !sockets[target] {
			continue
		}
		number, _ := strconv.Atoi(names[0])
		fd, err := unix.PidfdGetfd(process, number, 0)
		if err != nil {
			return nil, err
		}
		fds = append(fds, fd)
	}
	return fds, nil
}
