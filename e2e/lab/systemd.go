package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Machine is a systemd running as PID 1 in its own namespaces and cgroup, on an overlay of the host's files.
// It has only its own units and a read-only /proc/sys, so it affects the host only through the shared
// directory and the network.
type Machine struct {
	dir     string   // private directory
	shared  string   // the only directory shared with the host
	cgroup  string   // the name of its cgroup; default: that of the shared directory
	bootEnv []string // environment of the boot scripts
	cmd     *exec.Cmd
	ended   chan struct{} // closed when cmd exits
	pid     int           // host PID of its systemd
}

// enterCgroupScript creates the machine's cgroup and enters it.
const enterCgroupScript = `
mount -t cgroup2 cgroup2 "$DIR/cgroup"
mkdir "$DIR/cgroup/$GROUP"
echo $$ > "$DIR/cgroup/$GROUP/cgroup.procs"
umount "$DIR/cgroup"
exec $JOIN unshare --cgroup --mount --pid --uts --ipc $NET --propagation private --fork --kill-child sh -e -c "$SCRIPT" "$DIR/boot"
`

// bootScript sets up the machine's root and execs systemd. A Host sets BOOT_ID, and brings its own layer.
// Only a stock host runs generators, and logs the messages of systemd itself.
const bootScript = `
[ -z "$NET" ] || ip link set lo up
[ -n "$BOOT_ID" ] || mount -t tmpfs -o mode=755 tmpfs "$DIR/layer"
mkdir -p "$DIR/layer/upper" "$DIR/layer/work" "$DIR/layer/root"
[ ! -d "$DIR/disk" ] || cp -a "$DIR/disk/." "$DIR/layer/upper"
root=$DIR/layer/root
mount -t overlay overlay -o "redirect_dir=on,lowerdir=$ROOT,upperdir=$DIR/layer/upper,workdir=$DIR/layer/work" "$root"
mount -t proc proc "$root/proc"
for path in sys sysrq-trigger; do
	[ -e "$root/proc/$path" ] || continue
	mount --bind "$root/proc/$path" "$root/proc/$path"
	mount -o remount,bind,ro "$root/proc/$path"
done
if [ -n "$BOOT_ID" ]; then
	echo "$BOOT_ID" > "$DIR/layer/boot_id"
	mount --bind "$DIR/layer/boot_id" "$root/proc/sys/kernel/random/boot_id"
fi
mount --bind /sys "$root/sys"
mount -o remount,bind,ro "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs -o mode=1777 tmpfs "$root/tmp"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
for name in null zero full random urandom tty; do
	touch "$root/dev/$name"
	mount --bind "/dev/$name" "$root/dev/$name"
done
mkdir "$root/dev/pts"
mount -t devpts -o newinstance,ptmxmode=666,gid=5,mode=620 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
mkdir -p "$root/run/units" "$root/run/none" "$root/run/disk" "$root${SHARED_AT:=$SHARED}"
mount --bind "$DIR/layer/upper" "$root/run/disk"
cp -R "$DIR/units/." "$root/run/units"
mount --bind "$SHARED" "$root$SHARED_AT"
mkdir "$root/run/old"
cd "$root"
pivot_root . run/old
umount -l /run/old
log=journal
if [ -z "$STOCK" ]; then
	log=null generators="SYSTEMD_GENERATOR_PATH=/run/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/none"
fi
exec env -i container=theseus PATH="$PATH" LANG=C SYSTEMD_UNIT_PATH="$UNITS" $generators setpriv --bounding-set -sys_time,-sys_module \
	/lib/systemd/systemd --system --unit="${TARGET:-basic.target}" --show-status=no --log-target=$log
`

// targets are the targets that a service with default dependencies needs.
var targets = []string{"sysinit", "basic", "shutdown", "network-online", "multi-user"}

// BootSystemd boots a machine below dir that shares the directory shared with the host. units maps unit file
// names to their contents.
func BootSystemd(ctx context.Context, dir, shared string, units map[string]string) (*Machine, error) {
	m := &Machine{dir: dir, shared: shared, bootEnv: []string{"ROOT=/", "UNITS=/run/units"}}
	return m, m.bootWith(ctx, units)
}

// BootAlone is like BootSystemd, but gives the machine its own loopback-only network.
func BootAlone(ctx context.Context, dir, shared string, units map[string]string) (*Machine, error) {
	m := &Machine{dir: dir, shared: shared, bootEnv: []string{"ROOT=/", "UNITS=/run/units", "NET=--net"}}
	return m, m.bootWith(ctx, units)
}

// BootRoot boots a machine on an overlay of root, with the units installed there. With alone it gets its own
// loopback-only network.
func BootRoot(ctx context.Context, dir, shared, root string, alone bool) (*Machine, error) {
	m := &Machine{dir: dir, shared: shared, bootEnv: []string{"ROOT=" + root, "UNITS=/run/units:/etc/systemd/system:/lib/systemd/system"}}
	if alone {
		m.bootEnv = append(m.bootEnv, "NET=--net")
	}
	return m, m.bootWith(ctx, nil)
}

func (m *Machine) bootWith(ctx context.Context, units map[string]string) error {
	for _, sub := range []string{"cgroup", "layer", "units"} {
		if err := os.MkdirAll(filepath.Join(m.dir, sub), 0o755); err != nil {
			return err
		}
	}
	all := map[string]string{}
	for _, name := range targets {
		all[name+".target"] = "[Unit]\nDefaultDependencies=no\n"
	}
	maps.Copy(all, units)
	for name, text := range all {
		if err := os.WriteFile(filepath.Join(m.dir, "units", name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return m.boot(ctx)
}

func (m *Machine) boot(ctx context.Context) error {
	log, err := os.Create(filepath.Join(m.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	m.cmd = exec.Command("unshare", "--mount", "--propagation", "private", "sh", "-e", "-c", enterCgroupScript, m.dir+"/boot") // the last argument lets the reaper find this process
	m.cmd.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DIR=" + m.dir, "SHARED=" + m.shared, "GROUP=" + m.group(), "SCRIPT=" + bootScript}, m.bootEnv...)
	m.cmd.Stdout, m.cmd.Stderr = log, log
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := m.cmd.Start(); err != nil {
		return fmt.Errorf("boot a systemd: %w", err)
	}
	m.ended = make(chan struct{})
	booting, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	go func() {
		err := m.cmd.Wait()
		giveUp(fmt.Errorf("systemd exited: %w", err))
		close(m.ended)
	}()
	err = Until(booting, "systemd to boot", func() (bool, error) {
		if m.pid, err = child(m.cmd.Process.Pid); err != nil {
			return false, err
		}
		out, err := m.Systemctl(booting, "is-active", "basic.target")
		return strings.TrimSpace(out) == "active", err
	})
	if err != nil {
		output, _ := os.ReadFile(log.Name())
		return errors.Join(fmt.Errorf("%w: %s", err, output), m.Halt(context.WithoutCancel(ctx)))
	}
	return nil
}

// group returns the cgroup's name.
func (m *Machine) group() string { return cmp.Or(m.cgroup, filepath.Base(m.shared)) }

// child returns the PID of the only child of process pid.
func child(pid int) (int, error) {
	raw, err := os.ReadFile(procPath(pid, filepath.Join("task", strconv.Itoa(pid), "children")))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(raw)))
}

// Systemctl runs systemctl in the machine.
func (m *Machine) Systemctl(ctx context.Context, args ...string) (string, error) {
	return m.Output(ctx, "systemctl", args...)
}

// Output runs a program in the machine to its end and returns what it wrote to stdout.
func (m *Machine) Output(ctx context.Context, name string, args ...string) (string, error) {
	enter := append(m.Enter(), name)
	return Output(ctx, "/", []string{"PATH=" + os.Getenv("PATH"), "LANG=C"}, enter[0], append(enter[1:], args...)...)
}

// Enter returns a command prefix that runs a program in the machine.
func (m *Machine) Enter() []string {
	return []string{"nsenter", "--target", strconv.Itoa(m.pid), "--mount", "--pid", "--uts", "--cgroup", "--net"}
}

// Network returns the path of the machine's network namespace.
func (m *Machine) Network() string { return procPath(m.pid, "ns/net") }

// Property returns a systemd property of a unit, such as NRestarts.
func (m *Machine) Property(ctx context.Context, unit, name string) (string, error) {
	out, err := m.Systemctl(ctx, "show", unit, "--property", name, "--value")
	return strings.TrimSpace(out), err
}

// Reboot kills all processes at once and boots again with the same files, except for /run and /tmp. Like the
// first boot, it reaches only basic.target.
func (m *Machine) Reboot(ctx context.Context) error {
	if err := os.WriteFile(procPath(m.pid, "root/sys/fs/cgroup/cgroup.freeze"), []byte("1"), 0); err != nil {
		return err
	}
	disk := filepath.Join(m.dir, "disk")
	err := os.RemoveAll(disk)
	if err == nil {
		_, err = Output(ctx, "/", os.Environ(), "cp", "--archive", procPath(m.pid, "root/run/disk"), disk)
	}
	if err = errors.Join(err, m.Halt(ctx)); err != nil {
		return err
	}
	return m.boot(ctx)
}

// removeGroup is a script that removes the machine's cgroups, innermost first.
const removeGroup = `
mount -t cgroup2 cgroup2 "$DIR/cgroup"
find "$DIR/cgroup/$GROUP" -depth -type d -exec rmdir {} +
`

// Halt kills all processes in the machine.
func (m *Machine) Halt(ctx context.Context) error {
	err := m.cmd.Process.Kill() // also kills its child, PID 1, and so all others
	if errors.Is(err, os.ErrProcessDone) {
		err = nil
	}
	<-m.ended
	return errors.Join(err, Until(ctx, "the machine's processes to be gone", func() (bool, error) {
		_, err := Output(ctx, "/", []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DIR=" + m.dir, "GROUP=" + m.group()},
			"unshare", "--mount", "--propagation", "private", "sh", "-e", "-c", removeGroup)
		return err == nil, err
	}))
}
