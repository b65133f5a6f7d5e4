package haproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/service/recipes/driver"
)

// A connection ends when its address moves, even in the middle of a login. So the listeners ignore new clients just before, and short
// connections finish. TCP repeats an ignored request, which then reaches the next host. HAProxy's "disable frontend" would refuse it.

// ignoreSYN is a socket filter that drops each TCP segment with that flag.
var ignoreSYN = []unix.SockFilter{
	{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: 13}, // the flags
	{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: 0x02, Jf: 1},
	{Code: unix.BPF_RET | unix.BPF_K, K: 0},
	{Code: unix.BPF_RET | unix.BPF_K, K: 0xffffffff},
}

// listenersFor returns the IPv4 listeners that take the clients of some virtual addresses.
func (c config) listenersFor(addresses []string) (sockets, error) {
	var all []netip.AddrPort
	for _, b := range c.binds {
		for _, address := range addresses {
			at, err := netip.ParseAddrPort(net.JoinHostPort(address, b.port))
			switch {
			case err != nil || !at.Addr().Is4():
			case b.host == "":
				all = append(all, netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port()))
			case b.host == address:
				all = append(all, at)
			}
		}
	}
	return copyListeners(all...)
}

func (s sockets) delayClients() error {
	program := &unix.SockFprog{Len: uint16(len(ignoreSYN)), Filter: &ignoreSYN[0]}
	for _, fd := range s {
		if err := unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program); err != nil {
			return err
		}
	}
	return nil
}

func (s sockets) admitClients() (failed error) {
	for _, fd := range s {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0); err != nil && !errors.Is(err, unix.ENOENT) {
			failed = fmt.Errorf("a listener may still ignore new clients: %w: restart HAProxy", err)
		}
	}
	return failed
}

// endSettling cleans up after a drain that was killed. Listeners that are out of reach were so for that drain too.
func (c config) endSettling(addresses []string) error {
	listeners, _ := c.listenersFor(addresses)
	defer listeners.close()
	return listeners.admitClients()
}

// whenSettled calls move once the short connections at the held addresses have had time to end.
func (c config) whenSettled(ctx context.Context, in *driver.Instance, held []string, move func() error) (err error) {
	wait, err := in.Seconds("SETTLE_SECONDS", time.Second)
	if err != nil {
		return err
	}
	if wait == 0 || len(held) == 0 {
		return move()
	}
	listeners, err := c.listenersFor(held)
	defer listeners.close()
	defer func() { err = errors.Join(err, listeners.admitClients()) }()
	if err == nil {
		err = listeners.delayClients()
	}
	if err != nil {
		fmt.Fprintln(in.Stdout, "the address moves at once:", err)
		return move()
	}
	if err := sleep.OrErr(ctx, wait); err != nil {
		return err
	}
	return move()
}
