package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// Host is a Debian host on a Network. It boots to multi-user.target, and boots again with a new boot ID whenever
// its systemd exits, as after `systemctl reboot`. Its disk is in memory, so a power cut loses no unsynced write.
type Host struct {
	Name, IP string

	network   *Network
	namespace namespace
	dir, root string
	machineID string

	power   sync.Mutex              // held during a boot or a halt
	machine atomic.Pointer[Machine] // the machine of the current boot; nil while the host is down
	boots   atomic.Int32
	broken  atomic.Pointer[error] // why a reboot has failed
}

func (h *Host) disk() string { return filepath.Join(h.dir, "layer") }

// makeDisk creates the layer that keeps the host's changes to its root. names is its /etc/hosts.
func (h *Host) makeDisk(names string) error {
	for _, sub := range []string{"cgroup", "layer", "units"} {
		if err := os.MkdirAll(filepath.Join(h.dir, sub), 0o755); err != nil {
			return err
		}
	}
	if err := unix.Mount("tmpfs", h.disk(), "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mount the disk of %s: %w", h.Name, err)
	}
	id, err := newUUID()
	h.machineID = strings.ReplaceAll(id, "-", "")
	etc := filepath.Join(h.disk(), "upper/etc")
	err = errors.Join(err, os.MkdirAll(etc, 0o755))
	for name, text := range map[string]string{"hostname": h.Name + "\n", "hosts": names, "resolv.conf": "", "machine-id": h.machineID + "\n"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(etc, name), []byte(text), 0o644))
	}
	return err
}

func newUUID() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/uuid")
	return strings.TrimSpace(string(id)), err
}

// PowerOn reconnects the host, and boots it unless it is running. Its services may still be starting afterwards.
func (h *Host) PowerOn(ctx context.Context) error {
	h.power.Lock()
	defer h.power.Unlock()
	if err := h.MendLink(ctx); err != nil || h.machine.Load() != nil {
		return err
	}
	return h.boot(ctx)
}

func (h *Host) boot(ctx context.Context) error {
	id, err := newUUID()
	if err != nil {
		return err
	}
	m := &Machine{dir: h.dir, shared: h.network.Shared, cgroup: filepath.Base(filepath.Dir(h.dir)) + "-" + h.Name, bootEnv: []string{
		"ROOT=" + h.root, "BOOT_ID=" + id, "SHARED_AT=" + SharedDir, "JOIN=nsenter --net=" + h.namespace.path(), "TARGET=multi-user.target",
		"UNITS=/run/units:", // the colon adds systemd's usual directories
	}}
	if _, err := os.Stat(h.root + stockUpdates); err == nil {
		m.bootEnv = append(m.bootEnv, "STOCK=1")
	}
	h.boots.Add(1)
	if err := m.boot(ctx); err != nil {
		return fmt.Errorf("boot %s: %w", h.Name, err)
	}
	h.machine.Store(m)
	go h.bootAfter(m)
	return h.writeShell(m)
}

// bootAfter boots the host again when m ends, unless its power was cut.
func (h *Host) bootAfter(m *Machine) {
	<-m.ended
	h.power.Lock()
	defer h.power.Unlock()
	if !h.machine.CompareAndSwap(m, nil) {
		return
	}
	err := m.Halt(context.Background())
	if off := h.network.Firmware; err == nil && off > 0 {
		err = h.CutLink(context.Background())
		time.Sleep(off)
		err = errors.Join(err, h.MendLink(context.Background()))
	}
	if err == nil {
		err = h.boot(context.Background())
	}
	if err != nil {
		h.broken.Store(&err)
	}
}

// PowerOff kills all processes at once. It cuts the link first, so that peers see only silence.
func (h *Host) PowerOff(ctx context.Context) error { return errors.Join(h.CutLink(ctx), h.halt(ctx)) }

func (h *Host) halt(ctx context.Context) error {
	h.power.Lock()
	defer h.power.Unlock()
	m := h.machine.Swap(nil)
	if m == nil {
		return nil
	}
	// Freeze the processes first, so that none reacts to another's exit. This fails only if the host has just shut down.
	os.WriteFile(procPath(m.pid, "root/sys/fs/cgroup/cgroup.freeze"), []byte("1"), 0)
	return m.Halt(ctx)
}

// Boots counts the boots of the host, including the first.
func (h *Host) Boots() int { return int(h.boots.Load()) }

// Run runs a bash script as root on the host, and returns what it wrote to stdout and stderr. It fails if
// the host is down.
func (h *Host) Run(ctx context.Context, script string) (string, error) {
	m := h.machine.Load()
	if err := h.broken.Load(); err != nil {
		return "", *err
	} else if m == nil {
		return "", fmt.Errorf("%s is down", h.Name)
	}
	out, err := m.Output(ctx, "env", "HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-euo", "pipefail", "-c", "exec 2>&1; cd; "+script)
	if out = strings.TrimSpace(out); err != nil {
		err = fmt.Errorf("on %s: %w\n%s", h.Name, err, out)
	}
	return out, err
}

// Shell returns the path of a program that runs its argument with sh on the host, also after a reboot. Like ssh,
// it exits with 255 if the host is down.
func (h *Host) Shell() string { return filepath.Join(h.dir, "shell") }

// shellScript is the program that Shell returns. It compares the machine ID, because another process may have
// reused the PID of a systemd that has ended.
//
// A shell waits for the command: nsenter would stop for good when a shutdown stops its child.
const shellScript = `#!/bin/sh
%[1]s true 2>/dev/null || exit 255
exec %[1]s --no-fork env -u TMPDIR HOME=/root sh -c '[ "$(cat /etc/machine-id)" = %[2]s ] || exit 255; cd; sh -c "$0"; exit' "$1"
`

func (h *Host) writeShell(m *Machine) error {
	script := fmt.Sprintf(shellScript, strings.Join(m.Enter(), " "), h.machineID)
	if err := os.WriteFile(h.Shell()+".new", []byte(script), 0o755); err != nil {
		return err
	}
	return os.Rename(h.Shell()+".new", h.Shell())
}
