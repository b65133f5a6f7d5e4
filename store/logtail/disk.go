package logtail

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	fileName    = "recent.log"
	olderSuffix = ".1"
	fileLimit   = 1 << 20                // size in bytes at which the file is rotated
	flushLimit  = 100 * time.Millisecond // how long Flush waits for the disk
)

// disk copies the kept lines to a file, one JSON object per line. It writes in the background and
// never syncs, so that a stalled disk does not block logging.
type disk struct {
	path      string
	version   string
	wakeups   chan struct{}
	flushes   chan chan struct{}
	stalled   atomic.Bool            // a Flush has timed out, and the write has not returned since
	lastError atomic.Pointer[string] // the last write error

	// Only the run method uses the fields below.
	file *os.File
	size int64
	next int64 // Seq of the first unwritten line
}

// Persist saves all lines in dir from now on, including those kept so far, and the output of a
// crash. Call it once, with dir locked.
func (t *Tail) Persist(dir, version string) {
	d := &disk{path: filepath.Join(dir, fileName), version: version, wakeups: make(chan struct{}, 1), flushes: make(chan chan struct{})}
	d.report(d.open()) // now, so that a crash during startup is recorded
	t.kept.mu.Lock()
	defer t.kept.mu.Unlock()
	t.kept.disk = d
	d.wake()
	go d.run(t.kept)
}

// Flush waits until the lines so far are written, for at most flushLimit. It does not wait again
// for a disk that is still stalled.
func (t *Tail) Flush() {
	d := t.saved()
	if d == nil || d.stalled.Load() {
		return
	}
	done, limit := make(chan struct{}), time.After(flushLimit)
	select {
	case d.flushes <- done:
		select {
		case <-done:
			return
		case <-limit:
		}
	case <-limit:
	}
	d.stalled.Store(true)
	d.wake() // in case the write has just returned
}

// End saves the error with which the process ends, if any, and flushes.
func (t *Tail) End(err error) {
	if err != nil {
		t.kept.add(Line{Time: time.Now(), Level: "error", Message: "exiting", Data: []string{"error", truncate(err.Error())}})
	}
	t.Flush()
}

func (t *Tail) saved() *disk {
	t.kept.mu.Lock()
	defer t.kept.mu.Unlock()
	return t.kept.disk
}

func (d *disk) wake() {
	select {
	case d.wakeups <- struct{}{}:
	default:
	}
}

func (d *disk) run(k *buffer) {
	for {
		done := make(chan struct{})
		select {
		case <-d.wakeups:
		case done = <-d.flushes:
		}
		k.mu.Lock()
		lines := k.from(d.next)
		k.mu.Unlock()
		if len(lines) > 0 {
			d.report(d.write(lines))
		}
		d.stalled.Store(false)
		close(done)
	}
}

func (d *disk) report(err error) {
	if err != nil {
		text := fmt.Sprintf("at %s lines could not be saved: %v", model.Stamp(time.Now()), err)
		d.lastError.Store(&text)
	}
}

// write appends lines to the file. If that fails, they are written again when the next line is logged.
func (d *disk) write(lines []Line) error {
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	if lost := lines[0].Seq - d.next; lost > 0 {
		gap := Line{Time: lines[0].Time.Add(-time.Nanosecond), Level: "warn", Message: "log lines were not saved", Data: []string{"lines", fmt.Sprint(lost)}}
		lines = append([]Line{gap}, lines...)
	}
	for _, l := range lines {
		if err := out.Encode(l.Recorded(d.version)); err != nil {
			return err
		}
	}
	if d.file != nil && d.size >= fileLimit {
		err := errors.Join(os.Rename(d.path, d.path+olderSuffix), d.file.Close())
		if d.file = nil; err != nil {
			return err
		}
	}
	if d.file == nil {
		if err := d.open(); err != nil {
			return err
		}
	}
	n, err := d.file.Write(text.Bytes())
	if d.size += int64(n); err != nil {
		err = errors.Join(err, d.file.Close())
		d.file = nil
		return err
	}
	d.next = lines[len(lines)-1].Seq + 1
	return nil
}

// open creates both the current and the older file, so that a rotation never has to add a directory entry.
func (d *disk) open() error {
	older, err := os.OpenFile(d.path+olderSuffix, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	older.Close()
	f, err := os.OpenFile(d.path, os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = errors.Join(endLine(f, info.Size()), debug.SetCrashOutput(f, debug.CrashOptions{}))
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	d.file, d.size = f, info.Size()
	return nil
}

// endLine terminates a last line that was cut short.
func endLine(f *os.File, size int64) error {
	if size == 0 {
		return nil
	}
	var last [1]byte
	_, err := f.ReadAt(last[:], size-1)
	if err == nil && last[0] != '\n' {
		_, err = f.WriteString("\n")
	}
	return err
}
