package haproxy

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/service/recipes/driver"
)

// A connection ends when its address moves, even in the middle of a login. So the listeners ignore new clients just before, and short
// connections finish. TCP repeats an ignored request, which then reaches the next host. HAProxy's "disable frontend" would refuse it.

// moveTime is how long new clients wait for keepalived's stop at most.
const moveTime = 5 * time.Second

// listenersFor returns the listeners that take the clients of some virtual addresses.
func (c config) listenersFor(addresses []string) (sockets, error) {
	var all []netip.AddrPort
	for _, b := range c.binds {
		at, err := netip.ParseAddrPort(net.JoinHostPort(b.host, b.port))
		if err == nil && slices.ContainsFunc(addresses, b.takes) {
			all = append(all, at)
		}
	}
	return copyListeners(all...)
}

// delayClients makes listeners ignore new clients until admitClients, but no longer than limit.
func (s sockets) delayClients(limit time.Duration) error {
	now, err := kernelTime()
	if err != nil {
		return err
	}
	filter, err := loadFilter(ignoreSYN(now + limit))
	if err != nil {
		return err
	}
	defer unix.Close(filter)
	for _, fd := range s {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ATTACH_BPF, filter); err != nil {
			return err
		}
	}
	return nil
}

func (s sockets) admitClients() {
	for _, fd := range s {
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_BPF, 0) // otherwise the filter ends by itself
	}
}

// whenSettled calls move once the short connections at the held addresses have had time to end.
func (c config) whenSettled(ctx context.Context, in *driver.Instance, held []string, move func() error) error {
	wait, err := in.Seconds("SETTLE_SECONDS", time.Second)
	if err != nil {
		return err
	}
	if wait == 0 || len(held) == 0 {
		return move()
	}
	listeners, err := c.listenersFor(held)
	defer listeners.close()
	defer listeners.admitClients()
	if err == nil {
		err = listeners.delayClients(wait + moveTime)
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
