package attempt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
)

// Command is the hidden command of theseusd that calls Supervise. Its arguments are the root, the service and the
// attempt's ID.
const Command = "supervise-migration"

// UnitOf returns the transient unit in which the attempts of a service run.
func UnitOf(service string) string { return "theseus-migration-" + service + ".service" }

func (p place) hasSystemd() bool {
	return p.Root == "" && os.Geteuid() == 0 && disk.Exists("/run/systemd/system")
}

// launch starts the supervisor. Once it has returned nil, alive is true until the supervisor ends.
func (p place) launch(ctx context.Context, o order) error {
	args := []string{Command, p.Root + "/", p.Name, o.ID}
	if o.Unit != "" {
		return launchUnit(ctx, o.Unit, args)
	}
	alive, err := os.OpenFile(p.file(aliveLock), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer alive.Close()
	if err := durable.Flock(alive, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return fmt.Errorf("lock %s: %w", alive.Name(), err)
	}
	cmd := exec.Command("/proc/self/exe", args...) // the file may have been replaced by another release
	cmd.Args[0] = "theseusd"
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{alive}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	go cmd.Wait() // only reaps it; the result is in a file
	return nil
}

// aliveDescriptor is the supervisor's descriptor of aliveLock.
const aliveDescriptor = 3

func launchUnit(ctx context.Context, name string, args []string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := unit.ExemptMigrations(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, controlWait/2)
	defer cancel()
	// With Delegate, the supervisor can kill every descendant of a command, and systemd leaves the unit alone when
	// the kernel kills one of them for lack of memory.
	options := []string{"--quiet", "--collect", "--unit=" + name, "--description=Theseus runs a migration",
		"--property=Delegate=yes", "--property=KillMode=mixed", program}
	out, err := exec.CommandContext(ctx, "systemd-run", append(options, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemd-run: %w: %s", err, shell.Excerpt(strings.TrimSpace(string(out))))
	}
	return nil
}

// alive reports whether a process of the recorded attempt may be left. The caller holds controlLock.
func (p place) alive(ctx context.Context, o order) (bool, error) {
	if o.ID == "" || o.Boot != records.BootID() {
		return false, nil
	}
	if o.Unit != "" {
		return unit.Unit{Name: o.Unit, Timeout: 30 * time.Second}.Busy(ctx)
	}
	f, err := os.OpenFile(p.file(aliveLock), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return false, err
	}
	defer f.Close()
	err = durable.Flock(f, unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, durable.Flock(f, unix.LOCK_UN) // a forked child shares the descriptor until its exec
}
