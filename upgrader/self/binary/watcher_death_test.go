package binary

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// lockDirEnv names a data directory that the child process locks, in place of a daemon.
const lockDirEnv = "THESEUS_TEST_HOLDS"

func holdLock(dir string) error {
	lock, err := LockDataDir(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	fmt.Println("it is held")
	os.Stdin.Read(make([]byte, 1)) // until the test ends
	return nil
}

// The supervisor may start the bad build once more before the old one is restored. That daemon must
// be killed.
func TestRevert_KillsDaemonStartedBeforeRestore(t *testing.T) {
	dir := t.TempDir()
	daemon := exec.Command(os.Args[0])
	daemon.Env = append(os.Environ(), lockDirEnv+"="+dir)
	in, inErr := daemon.StdinPipe()
	out, outErr := daemon.StdoutPipe()
	if err := errors.Join(inErr, outErr, daemon.Start()); err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if announced, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("child printed %q, %v", announced, err)
	}

	path, why := filepath.Join(dir, "theseusd"), ""
	w := &watcher{path: path, records: AttemptsBeside(path), log: slog.New(slog.DiscardHandler),
		attempt: Attempt{DataDir: dir, Supervised: true},
		putBack: func(at, reason string) error { why = at + ": " + reason; return nil }}
	if _, err := w.revertAndStart(t.Context(), "it is bad"); err != nil || why != path+": it is bad" {
		t.Errorf("put back %q, %v", why, err)
	}
	var waitOrKill *exec.ExitError
	if err := daemon.Wait(); !errors.As(err, &waitOrKill) || waitOrKill.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Errorf("the daemon exited with %v", err)
	}
}

func TestWatcher_RestartsDespiteUnwritableRecords(t *testing.T) {
	dir := t.TempDir()
	records := AttemptsBeside(filepath.Join(dir, "theseusd"))
	if err := os.Mkdir(filepath.Join(dir, ".theseusd.ends"), 0o700); err != nil { // makes writes fail, as a full disk would
		t.Fatal(err)
	}
	died := exec.Command("true")
	if err := died.Start(); err != nil {
		t.Fatal(err)
	}
	w := &watcher{path: os.Args[0], records: records, log: slog.New(slog.DiscardHandler), attempt: Attempt{DataDir: dir,
		Start: Invocation{Argv: []string{"theseusd"}, Env: []string{lockDirEnv + "=" + dir}, Dir: dir}}}
	next, err := w.handleDeath(t.Context(), &process{cmd: died})
	if err != nil || next == nil {
		t.Fatalf("the daemon was not restarted: %v", err)
	}
	next.end()
}

// Clients wait on these sockets between two daemons, so a retry must not close them.
func TestRun_RetryKeepsSockets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "theseusd")
	a := Attempt{V: SidecarVersion, Upgrade: "u", Number: 1, Deadline: "1m"}
	w := &watcher{path: path, records: AttemptsBeside(path), log: slog.New(slog.DiscardHandler), attempt: a,
		held: map[string]*os.File{"api": nil}, monitor: monitor{isNew: true, silent: time.Hour}}
	ctx, cancel := context.WithCancel(t.Context())
	w.putBack = func(string, string) error { cancel(); return errors.New("the disk is full") }
	err := w.records.Begin(a)
	if err == nil {
		w.record, err = os.Open(w.records.Path())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer w.record.Close()
	daemon, err := find(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	defer daemon.fd.Close()
	if err := w.run(ctx, daemon); err != nil || ctx.Err() == nil || len(w.held) != 1 {
		t.Errorf("the watcher holds %d sockets, %v", len(w.held), errors.Join(err, ctx.Err()))
	}
}
