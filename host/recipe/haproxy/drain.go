package haproxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
)

// held returns the virtual addresses that this host has now.
func (k keepalived) held(ctx context.Context, in *driver.Instance) []string {
	return lists.Without(k.addresses, func(address string) bool { return !in.IsLocal(ctx, address) })
}

// forClients leaves out the link-local address with which VRRP's lists for IPv6 begin. It cannot be dialed without its device.
func (k keepalived) forClients() []string {
	routed := lists.Without(k.addresses, func(address string) bool { return strings.HasPrefix(address, "fe80:") })
	if len(routed) == 0 {
		return k.addresses
	}
	return routed
}

// rank puts the host with the virtual address last.
func rank(ctx context.Context, in *driver.Instance) error {
	k, err := findKeepalived(ctx, in)
	if err == nil {
		_, err = fmt.Fprintln(in.Stdout, len(k.held(ctx, in)))
	}
	return err
}

// unusedPort stands in for the listeners if a connection to any of them could move clients.
const unusedPort = "1"

// serves returns an error unless an HAProxy listens at an address. If the configuration has no listener for that
// address that may be tried, a refused connection still shows that a host has it.
func (c config) serves(ctx context.Context, in *driver.Instance, address string, limit time.Duration) error {
	if len(c.binds) == 0 {
		return in.Using(errors.New("HAProxy's configuration has no bind for TCP"), "HAPROXY_CONF")
	}
	port := c.portAt(address)
	expected := port != ""
	if harmless := c.harmlessBinds(); len(harmless) == 0 {
		port = unusedPort
	} else if !expected {
		port = harmless[0].port
	}
	conn, err := (&net.Dialer{Timeout: limit}).DialContext(ctx, "tcp", net.JoinHostPort(address, port))
	if err == nil {
		return driver.Reacts(conn.(*net.TCPConn), limit)
	} else if !expected && errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	} else if port == unusedPort {
		return fmt.Errorf("%w; a connection to any listener could move clients, so add one without stick rules, "+
			"such as a page of statistics", err)
	}
	return err
}

// safeToStop asks keepalived's unicast peers. A backup sends no VRRP, so with multicast none is known.
func safeToStop(ctx context.Context, in *driver.Instance) error {
	k, err := findKeepalived(ctx, in)
	if err != nil {
		return err
	}
	c, err := readConfig(in)
	if err != nil {
		return err
	}
	for _, peer := range k.peers {
		if err := c.serves(ctx, in, peer, in.RequestLimit()); err != nil && !in.IsLocal(ctx, peer) {
			return fmt.Errorf("keepalived's peer %s does not serve: %w: start its HAProxy, remove it from unicast_peer, or set ALLOW_OUTAGE=yes in %s", peer, err, in.EnvFile())
		}
	}
	return nil
}

// drain stops keepalived, which tells a backup to take over at once. If none does, it takes the addresses back.
func drain(ctx context.Context, in *driver.Instance) error {
	k, err := findKeepalived(ctx, in)
	if err != nil || !k.manages() || !k.active && !drained(in) {
		return err
	}
	c, err := readConfig(in)
	if err != nil {
		return err
	}
	limit, err := in.Seconds("TAKEOVER_SECONDS", 10*time.Second)
	if err != nil {
		return err
	}
	held := k.held(ctx, in)
	comparePath := c.watchAddresses(ctx, in, held)
	if err := k.hold(ctx, in); err != nil {
		return err
	}
	_, err = systemctl(ctx, "stop", "--", k.unit)
	if err != nil || in.Getenv("ALLOW_OUTAGE") == "yes" {
		return err
	}
	err = driver.Await(ctx, limit, 50*time.Millisecond, func(ctx context.Context) error {
		for _, address := range k.forClients() {
			if in.IsLocal(ctx, address) {
				return fmt.Errorf("%s is still on this host", address)
			} else if err := c.serves(ctx, in, address, time.Second); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return errors.Join(fmt.Errorf("no other host has taken the virtual address within %v, so keepalived is started again: %w: check keepalived and HAProxy on the other hosts, or set TAKEOVER_SECONDS in %s", limit, err, in.EnvFile()), undrain(ctx, in))
	}
	if err := driver.Await(ctx, max(limit, pathLimit), time.Second, comparePath); err != nil {
		err = fmt.Errorf("clients were served at the virtual address until another host took it, but now %w: "+
			"repair HAProxy on the other hosts", err)
		return errors.Join(err, undrain(ctx, in))
	}
	return nil
}

// pathLimit is how long the next holder of a virtual address may take to pass its clients on.
const pathLimit = 30 * time.Second

func undrain(ctx context.Context, in *driver.Instance) error {
	if err := unit.Release(ctx, holdOwner(in)); err != nil {
		return err
	}
	k, err := findKeepalived(ctx, in)
	if err != nil || !drained(in) {
		return err
	}
	c, err := readConfig(in)
	if err != nil {
		return err
	}
	if err := awaitFirstChecks(ctx, in, c); err != nil {
		return err
	}
	if _, err := systemctl(ctx, "start", "--", k.unit); err != nil {
		return err
	}
	return errors.Join(os.Remove(drainMark(in)), os.RemoveAll(lastingMark(in)))
}
