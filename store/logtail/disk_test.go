package logtail

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"
)

// persisted returns a tail that saves in dir, and a function that waits for the disk.
func persisted(t *testing.T, dir, version string) (*Tail, func()) {
	tail := New(slog.NewTextHandler(io.Discard, nil))
	tail.Persist(dir, version)
	flush := func() {
		done := make(chan struct{})
		tail.saved().flushes <- done
		<-done
	}
	t.Cleanup(func() { flush(); debug.SetCrashOutput(nil, debug.CrashOptions{}) })
	return tail, flush
}

func TestLastPanic(t *testing.T) {
	const line, crash = `{"time":"2027-01-01T00:00:00Z"}` + "\n", "panic: boom\n\ngoroutine 1\n"
	for text, want := range map[string]string{line + crash: "panic: boom", crash + line: "", line: ""} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, fileName), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := LastPanic(dir); got != want {
			t.Errorf("%q: got %q", text, got)
		}
	}
}

func TestRecent_AcrossRestarts(t *testing.T) {
	dir := t.TempDir()
	old, flush := persisted(t, dir, "1.1.0")
	slog.New(old).Info("serving")
	old.End(errors.New("disk full"))
	flush()
	f, err := os.OpenFile(filepath.Join(dir, fileName), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	f.WriteString("panic: boom\n\ngoroutine 1\n" + `{"time":"cut short`)
	f.Close()

	tail, flush := persisted(t, dir, "1.0.0")
	slog.New(tail).Info("back")
	flush()
	lines, note := tail.Recent(time.Time{})
	var got []string
	for _, l := range lines {
		l.Member = "n1"
		_, text, _ := strings.Cut(Text(l), " ")
		got = append(got, text)
	}
	want := `n1 1.1.0 INFO  serving
n1 1.1.0 ERROR exiting error="disk full"
n1 1.1.0 ERROR the previous process crashed output=
    panic: boom
    
    goroutine 1
n1 1.0.0 INFO  back`
	if strings.Join(got, "\n") != want || note != "" {
		t.Errorf("%s\n%s", strings.Join(got, "\n"), note)
	}
	if later, _ := tail.Recent(lines[1].Time); len(later) != 2 {
		t.Errorf("after the second line: %v", later)
	}
}

func TestPersist_Rotates(t *testing.T) {
	dir := t.TempDir()
	tail, flush := persisted(t, dir, "1.0.0")
	const count = 2000
	for i := range count {
		slog.New(tail).Info(strings.Repeat("x", textLimit))
		if i%50 == 0 {
			flush()
		}
	}
	flush()
	if lines, _ := tail.Recent(time.Time{}); len(lines) < linesKept || len(lines) > count*6/10 {
		t.Errorf("%d lines are kept", len(lines))
	}
}

func TestPersist_UnwritableDirKeepsLinesInMemory(t *testing.T) {
	tail, flush := persisted(t, filepath.Join(t.TempDir(), "absent"), "1.0.0")
	slog.New(tail).Info("serving")
	flush()
	if lines, note := tail.Recent(time.Time{}); len(lines) != 1 || !strings.Contains(note, "could not be saved") {
		t.Errorf("%v, %q", lines, note)
	}
}

func TestFlush_StalledDisk(t *testing.T) {
	tail := New(slog.NewTextHandler(io.Discard, nil))
	d := &disk{wakeups: make(chan struct{}, 1), flushes: make(chan chan struct{})} // no goroutine serves these channels, as if a write never returned
	tail.kept.disk = d
	slog.New(tail).Info("waits once")
	d.flushes = make(chan chan struct{}, 1)
	slog.New(tail).Info("does not wait")
	if len(d.flushes) > 0 {
		t.Error("the second line waited for the disk")
	}
}
