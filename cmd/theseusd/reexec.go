package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// Once the server stops accepting, new connections queue until the requests in flight finish. Those requests
// are aborted if none has finished for parkLimit, or after busyParkLimit in total. The watcher allows 15 s
// until the exec.
const (
	parkLimit     = 2 * time.Second
	busyParkLimit = 8 * time.Second
)

// maxPassedConns caps the connections passed across an exec, because their list goes in an environment variable.
const maxPassedConns = 1000

// LeavingSoon asks keep-alive clients to reconnect.
func (d *daemon) LeavingSoon(soon bool) { d.server.LeavingSoon(soon) }

// LameDuck keeps serving but asks clients to come back on new connections.
func (d *daemon) LameDuck() { d.server.LameDuck() }

// Recover undoes LameDuck.
func (d *daemon) Recover() { d.server.Recover() }

// Quiet waits until a restart would lose no request in flight.
func (d *daemon) Quiet(ctx context.Context) error { return d.server.Quiet(ctx) }

// Reexec replaces this process with the new binary. The order is safe against a kill at any point: stop
// accepting (the kernel keeps queueing connections), finish requests, stop Raft, close the store, swap, exec.
// Once park has been called, Reexec executes the installed binary even after an error, and that binary
// continues from the attempt record.
func (d *daemon) Reexec(_ context.Context, swap func() error) error {
	d.sendSpans() // export while this member is still serving
	leader, _ := d.node.Leader()
	// Give the next binary the full watchdog period. Otherwise systemd could kill and restart a hung binary
	// before the watcher restores the previous one.
	d.manager.Say("WATCHDOG=1", "STATUS=switching to the new binary")
	err := crash.Point("park", d.park)
	if err == nil {
		err = swap()
	}
	if err != nil {
		d.log.Error("could not swap the binary; continuing with the running one", "error", err)
		return d.exitFatally(d.exec(leader))
	}
	err = crash.Point("exec", func() error { return d.exec(leader) })
	d.log.Error("the new binary cannot be executed; restoring the previous one", "error", err)
	if err := d.own.PutBack(fmt.Sprintf("the new binary cannot be executed: %v", err)); err != nil {
		d.log.Error("restore the previous binary", "error", err)
	}
	return d.exitFatally(d.exec(leader))
}

// park closes everything except the listening sockets, unread connections and the data directory's lock.
func (d *daemon) park() error {
	d.server.Park()
	ctx, cancel := context.WithTimeout(context.Background(), busyParkLimit)
	defer cancel()
	ctx, stop := d.server.Progressing(ctx, parkLimit)
	defer stop()
	if err := d.leave(ctx); err != nil {
		d.log.Warn("in-flight requests were aborted", "error", err)
	}
	go d.sendSpans() // exports the last requests' spans while the rest closes
	if err := d.node.Park(); err != nil {
		return fmt.Errorf("pause the member port: %w", err)
	}
	if err := d.node.Close(); err != nil {
		return fmt.Errorf("stop raft: %w", err)
	}
	return d.store.Close()
}

// leave stops serving. With --restart exit, no connections are passed on.
func (d *daemon) leave(ctx context.Context) (err error) {
	if d.conf.Restart == config.RestartExit {
		return d.server.Shutdown(ctx)
	}
	d.left, err = d.server.Leave(ctx)
	return err
}

// exec executes the installed binary. With --restart exit, it exits instead, so that the supervisor starts
// that binary. If a stop was requested meanwhile, the process stops, since the exec would lose that request.
func (d *daemon) exec(leader string) error {
	d.unnotify() // a stop notice written from now on would wrongly apply to the next binary
	select {
	case <-d.ending:
		d.stopInsteadOfExec()
	default:
	}
	if d.conf.Restart == config.RestartExit {
		d.exitForSupervisor()
	}
	files := map[string]syscall.Conn{
		inheritAPI:  d.apiListener.(syscall.Conn),
		inheritRaft: d.raftListener.(syscall.Conn),
		inheritLock: d.lockFile,
	}
	if exe, err := os.Open(binary.SelfPath); err == nil { // pass this file on, so that the next binary need not hash it again
		defer exe.Close()
		files[inheritExe] = exe
	}
	for i, c := range d.left[:min(len(d.left), maxPassedConns)] {
		files[inheritLeft+strconv.Itoa(i)] = c.(syscall.Conn)
	}
	d.flushLog()
	return binary.Exec(d.own.Path, binary.Handover{Files: files, Leader: leader})
}

// stopInsteadOfExec exits instead of re-executing. It does not return.
func (d *daemon) stopInsteadOfExec() {
	d.notifyStopping()
	d.log.Info("stopped; the next start runs the installed binary", "binary", d.own.Path)
	d.flushLog()
	os.Exit(0)
}

// exitForSupervisor exits the process. It does not return.
func (d *daemon) exitForSupervisor() {
	if err := d.own.Records().Yielding(); err != nil {
		d.log.Warn("could not notify the watcher that this exit is not a crash", "error", err)
	}
	d.log.Info("exiting, to be restarted by the supervisor", "binary", d.own.Path)
	d.flushLog()
	os.Exit(0)
}

// exitFatally exits a process that cannot continue, leaving recovery to the watcher or supervisor.
func (d *daemon) exitFatally(err error) error {
	d.log.Error("could not execute the installed binary", "error", err)
	d.flushLog()
	os.Exit(1)
	return err
}

// flushLog flushes the log before an exec or exit.
func (d *daemon) flushLog() {
	d.tail.Flush()
	d.stderr.Flush()
}
