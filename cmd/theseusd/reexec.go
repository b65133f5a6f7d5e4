package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/upgrader/binary/digest"
	"github.com/theseusd/theseus/upgrader/binary/launch"
)

// Once accepting is parked, new connections wait for the requests in flight. Those are cut when none
// has finished for parkLimit, or after busyParkLimit. The watcher allows 15 s until the exec.
const (
	parkLimit     = 2 * time.Second
	busyParkLimit = 8 * time.Second
)

// leftLimit is how many connections are passed on at most: their list is a variable
// of the environment.
const leftLimit = 1000

// LeavingSoon has clients that rest between requests come back on new connections.
func (d *daemon) LeavingSoon(soon bool) { d.server.LeavingSoon(soon) }

// LameDuck keeps serving but asks clients to come back on new connections.
func (d *daemon) LameDuck() { d.server.LameDuck() }

// Recover undoes LameDuck.
func (d *daemon) Recover() { d.server.Recover() }

// Quiet returns when nothing is in flight that would be lost.
func (d *daemon) Quiet(ctx context.Context) error { return d.server.Quiet(ctx) }

// Reexec is the last act of this image, in the order in which a kill does no
// harm: stop accepting (the kernel keeps queueing for the next image), end what
// is in flight, stop raft, close the store, swap, become the image at the path.
// After parking this process serves no more: whatever goes wrong then, the image that
// is at the path is executed, and continues by the record.
func (d *daemon) Reexec(_ context.Context, swap func() error) error {
	d.sendSpans() // while this member serves
	leader, _ := d.node.Leader()
	// The next image has the watchdog's whole time: less than it, and systemd ends one that
	// hangs before the watcher can restore the previous binary, and starts it again.
	d.manager.Say("WATCHDOG=1", "STATUS=switching to the new binary")
	err := crash.Point("park", d.park)
	if err == nil {
		err = swap()
	}
	if err != nil {
		d.log.Error("could not swap the binary; continuing with the running one", "error", err)
		return d.lastResort(d.exec(leader))
	}
	err = crash.Point("exec", func() error { return d.exec(leader) })
	d.log.Error("the new binary cannot be executed; restoring the previous one", "error", err)
	if err := d.own.PutBack(fmt.Sprintf("the new binary cannot be executed: %v", err)); err != nil {
		d.log.Error("restore the previous binary", "error", err)
	}
	return d.lastResort(d.exec(leader))
}

// park ends everything that this image holds but its listening sockets, the
// connections on which nobody has said anything yet, and the lock on the data
// directory.
func (d *daemon) park() error {
	d.server.Park()
	ctx, cancel := context.WithTimeout(context.Background(), busyParkLimit)
	defer cancel()
	ctx, stop := d.server.Progressing(ctx, parkLimit)
	defer stop()
	if err := d.leave(ctx); err != nil {
		d.log.Warn("in-flight requests were aborted", "error", err)
	}
	go d.sendSpans() // of the last requests, as long as it takes to close the rest
	if err := d.node.Park(); err != nil {
		return fmt.Errorf("pause the member port: %w", err)
	}
	if err := d.node.Close(); err != nil {
		return fmt.Errorf("stop raft: %w", err)
	}
	return d.store.Close()
}

// leave ends serving; with --restart exit there is nobody to leave connections to.
func (d *daemon) leave(ctx context.Context) (err error) {
	if d.conf.Restart == config.RestartExit {
		return d.server.Shutdown(ctx)
	}
	d.left, err = d.server.Leave(ctx)
	return err
}

// exec makes this process the image at the path of the binary; with --restart
// exit it ends instead, for its supervisor to start that image. If it was asked to
// end meanwhile, it does: the next image would not know.
func (d *daemon) exec(leader string) error {
	d.unnotify() // what is said from here on would hold for the next image
	select {
	case <-d.ending:
		d.stopLeaving()
	default:
	}
	if d.conf.Restart == config.RestartExit {
		d.yield()
	}
	files := map[string]syscall.Conn{
		inheritAPI:  d.apiListener.(syscall.Conn),
		inheritRaft: d.raftListener.(syscall.Conn),
		inheritLock: d.lockFile,
	}
	if exe, err := os.Open(digest.Self); err == nil { // without it the next image hashes the kept file
		defer exe.Close()
		files[inheritExe] = exe
	}
	for i, c := range d.left[:min(len(d.left), leftLimit)] {
		files[inheritLeft+strconv.Itoa(i)] = c.(syscall.Conn)
	}
	d.flushLog()
	return launch.Exec(d.own.Path, launch.Handover{Files: files, Leader: leader})
}

// stopLeaving ends this process in the place of a re-execution, and does not come back.
func (d *daemon) stopLeaving() {
	d.sayStopping()
	d.log.Info("stopped; the next start runs the installed binary", "binary", d.own.Path)
	d.flushLog()
	os.Exit(0)
}

// yield ends this process and does not come back.
func (d *daemon) yield() {
	if err := d.own.Records().Yielding(); err != nil {
		d.log.Warn("could not notify the watcher that this exit is not a crash", "error", err)
	}
	d.log.Info("exiting, to be restarted by the supervisor", "binary", d.own.Path)
	d.flushLog()
	os.Exit(0)
}

// lastResort ends a process that can be nothing any more: its watcher or its
// supervisor goes on.
func (d *daemon) lastResort(err error) error {
	d.log.Error("execute the binary at its path", "error", err)
	d.flushLog()
	os.Exit(1)
	return err
}

// flushLog writes out the log before this image ends.
func (d *daemon) flushLog() {
	d.tail.Flush()
	d.stderr.Flush()
}
