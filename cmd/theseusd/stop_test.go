package main

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/upgrader/self/binary"
)

// The daemon must tell the watcher about a stop during a slow startup. Otherwise the watcher gets no heartbeat
// for seconds, and restores the previous binary.
func TestStop_DuringStartNotifiesWatcher(t *testing.T) {
	p := newProcess(t)
	records, a := binary.AttemptsBeside(p.binary()), binary.Attempt{V: binary.SidecarVersion, Upgrade: "u", Number: 1, DataDir: p.data()}
	err := errors.Join(records.Begin(a), os.Mkdir(p.data(), 0o700),
		syscall.Mkfifo(filepath.Join(p.data(), adminPassword), 0o600)) // blocks startup: the FIFO has no writer
	if err != nil {
		t.Fatal(err)
	}
	log, logged := p.logFile()
	p.start(log)
	p.logs(logged, "could not resume the watcher") // expected, because there is no previous binary
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.until("its last word", func() error {
		if _, found := records.LastWord(a, p.cmd.Process.Pid); !found {
			return errors.New("it says nothing")
		}
		return nil
	})
}

// In a restarted container, the daemon often gets the same PID as before.
func TestStart_IgnoresStaleStopNotice(t *testing.T) {
	heartbeat, err := binary.NewHeartbeat(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	records, a := binary.AttemptsBeside(self), binary.Attempt{V: binary.SidecarVersion, Upgrade: "u", Number: 1}
	defer records.Close()
	if err := errors.Join(records.Begin(a), records.Stopping()); err != nil {
		t.Fatal(err)
	}
	d := &daemon{heartbeat: heartbeat}
	d.notifyOnStop(t.Context())
	defer d.unnotify()
	if _, found := records.LastWord(a, os.Getpid()); found {
		t.Error("an earlier process's stop notice still applies")
	}
}
