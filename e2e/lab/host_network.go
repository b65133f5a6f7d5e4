package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// SharedDir is where every Host sees Network.Shared.
const SharedDir = "/share"

// Network is a set of hosts on an isolated bridge. Clients reach them with Dial and Enter.
type Network struct {
	Hosts  []*Host // n1, n2 and so on
	Shared string  // a directory that all hosts can write to
	// Firmware is how long a rebooting host stays off the network before it boots.
	Firmware time.Duration
	bridge   namespace
}

// BootNetwork boots hosts below dir, on overlays of root, which comes from HostRoot. The name of dir must be
// unique on this machine. Close the result even if there is an error.
func BootNetwork(ctx context.Context, dir, root string, size int) (n *Network, err error) {
	n = &Network{Shared: filepath.Join(dir, "share")}
	if n.bridge, err = newNamespace(); err != nil {
		return n, err
	}
	err = errors.Join(os.MkdirAll(n.Shared, 0o755), n.bridge.ip(ctx, "link add br0 type bridge", "addr add 192.0.2.254/24 dev br0", "link set br0 up", "link set lo up"))
	if err != nil {
		return n, err
	}
	names := "127.0.0.1 localhost\n"
	for i := 1; i <= size; i++ {
		h := &Host{Name: fmt.Sprint("n", i), IP: fmt.Sprint("192.0.2.", i), network: n, root: root}
		h.dir = filepath.Join(dir, h.Name)
		n.Hosts, names = append(n.Hosts, h), names+h.IP+" "+h.Name+"\n"
	}
	errs := make([]error, size)
	var booting sync.WaitGroup
	for i, h := range n.Hosts {
		booting.Go(func() {
			if errs[i] = errors.Join(h.connect(ctx), h.makeDisk(names)); errs[i] == nil {
				errs[i] = h.PowerOn(ctx)
			}
		})
	}
	booting.Wait()
	return n, errors.Join(errs...)
}

// connect gives h a network namespace that outlasts its boots, with a link to the bridge.
func (h *Host) connect(ctx context.Context) (err error) {
	if h.namespace, err = newNamespace(); err != nil {
		return err
	}
	if err := h.network.bridge.ip(ctx, "link add "+h.Name+" type veth peer name eth0 netns "+h.namespace.path(), "link set "+h.Name+" master br0"); err != nil {
		return err
	}
	return h.namespace.ip(ctx, "addr add "+h.IP+"/24 dev eth0", "link set eth0 up", "link set lo up", "route add default dev eth0")
}

// CutLink disconnects h from the other hosts and from clients, also across its reboots.
func (h *Host) CutLink(ctx context.Context) error {
	return h.network.bridge.ip(ctx, "link set "+h.Name+" down")
}

// MendLink undoes CutLink.
func (h *Host) MendLink(ctx context.Context) error {
	return h.network.bridge.ip(ctx, "link set "+h.Name+" up")
}

// Dial connects to an IP address and port of a host.
func (n *Network) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = onThread(func() error {
		if err := unix.Setns(int(n.bridge.Fd()), unix.CLONE_NEWNET); err != nil {
			return err
		}
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Enter returns a command prefix that runs one of this machine's programs as a client on the network.
func (n *Network) Enter() []string { return []string{"nsenter", "--net=" + n.bridge.path()} }

// Close powers the hosts off, and discards their disks and the network.
func (n *Network) Close(ctx context.Context) (err error) {
	for _, h := range n.Hosts {
		err = errors.Join(err, h.halt(ctx), unix.Unmount(h.disk(), unix.MNT_DETACH), h.namespace.Close())
	}
	return errors.Join(err, n.bridge.Close())
}

// namespace is a network namespace. It has no name, so it ends with this process at the latest.
type namespace struct{ *os.File }

const threadNamespace = "/proc/thread-self/ns/net"

func newNamespace() (ns namespace, err error) {
	err = onThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("create a network namespace, which needs root: %w", err)
		}
		ns.File, err = os.Open(threadNamespace)
		return err
	})
	return ns, err
}

func (ns namespace) path() string { return procPath(os.Getpid(), fmt.Sprint("fd/", ns.Fd())) }

// ip runs commands of ip(8) in the namespace.
func (ns namespace) ip(ctx context.Context, commands ...string) error {
	for _, command := range commands {
		if _, err := Output(ctx, "/", nil, "nsenter", append([]string{"--net=" + ns.path(), "ip"}, strings.Fields(command)...)...); err != nil {
			return err
		}
	}
	return nil
}

// onThread calls f, which may change the network namespace of its thread, and then restores the namespace.
func onThread(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open(threadNamespace)
	if err != nil {
		return err
	}
	defer own.Close()
	err = f()
	if stuck := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); stuck != nil {
		runtime.LockOSThread() // so that no other goroutine gets this thread
		return errors.Join(err, stuck)
	}
	return err
}
