// Package logtail keeps the newest log lines in memory and on disk, for callers without access to
// the log itself.
package logtail

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	linesKept = 1000
	textLimit = 2048 // maximum bytes of a message or a value
)

// MigrationOutput is the message of lines whose field "text" holds a migration's output. The output may quote
// profiles, so support bundles mask it.
const MigrationOutput = "a migration says"

// Line is a log line in the format that Digital Rebar's clients read.
type Line struct {
	Group         int64
	Seq           int64
	Time          time.Time
	Service       string
	Principal     string
	Level         string // debug, info, warn or error
	File          string
	Line          int
	Message       string
	Data          []string // alternating names and values
	IgnorePublish bool
}

// Tail is a slog.Handler that keeps the newest lines and forwards them to another handler.
type Tail struct {
	slog.Handler
	kept  *buffer
	data  []string // attributes added to every line
	group string   // prefix of attribute names, ending in a dot
}

type buffer struct {
	mu    sync.Mutex // guards the fields below
	lines []Line     // a ring buffer of linesKept lines
	seq   int64
	last  time.Time // of the newest line
	disk  *disk     // nil until Persist
}

// New returns a Tail that forwards to next.
func New(next slog.Handler) *Tail { return &Tail{Handler: next, kept: &buffer{}} }

// Lines returns the kept lines, oldest first.
func (t *Tail) Lines() []Line {
	t.kept.mu.Lock()
	defer t.kept.mu.Unlock()
	return t.kept.from(0)
}

// from returns the kept lines with Seq of at least seq. The caller holds mu.
func (k *buffer) from(seq int64) []Line {
	lines := []Line{}
	for i := max(seq, k.seq-linesKept); i < k.seq; i++ {
		lines = append(lines, k.lines[i%linesKept])
	}
	return lines
}

// Handle keeps a line and forwards it.
func (t *Tail) Handle(ctx context.Context, r slog.Record) error {
	l := Line{Time: r.Time, Service: "theseusd", Level: level(r.Level), Message: truncate(r.Message), Data: append([]string{}, t.data...)}
	r.Attrs(func(a slog.Attr) bool {
		l.Data = t.with(l.Data, a)
		return true
	})
	t.kept.add(l)
	err := t.Handler.Handle(ctx, r)
	if r.Level >= slog.LevelInfo { // the last line before a crash matters most
		t.Flush()
	}
	return err
}

func (k *buffer) add(l Line) {
	k.mu.Lock()
	defer k.mu.Unlock()
	l.Seq = k.seq
	if l.Time = l.Time.Round(0); !l.Time.After(k.last) { // clients page through the lines by time, so times must increase
		l.Time = k.last.Add(time.Nanosecond)
	}
	k.last = l.Time
	if len(k.lines) < linesKept {
		k.lines = append(k.lines, l)
	} else {
		k.lines[k.seq%linesKept] = l
	}
	k.seq++
	if k.disk != nil {
		k.disk.wake()
	}
}

// WithAttrs implements slog.Handler.
func (t *Tail) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := *t
	with.Handler, with.data = t.Handler.WithAttrs(attrs), slices.Clone(t.data)
	for _, a := range attrs {
		with.data = t.with(with.data, a)
	}
	return &with
}

// WithGroup implements slog.Handler.
func (t *Tail) WithGroup(name string) slog.Handler {
	with := *t
	with.Handler, with.group = t.Handler.WithGroup(name), t.group+name+"."
	return &with
}

func (t *Tail) with(data []string, a slog.Attr) []string {
	return append(data, t.group+a.Key, truncate(a.Value.Resolve().String()))
}

// truncate shortens text to textLimit bytes.
func truncate(text string) string {
	if len(text) > textLimit {
		return text[:textLimit] + "…"
	}
	return text
}

// level returns Digital Rebar's name for l.
func level(l slog.Level) string {
	switch {
	case l < slog.LevelInfo:
		return "debug"
	case l < slog.LevelWarn:
		return "info"
	case l < slog.LevelError:
		return "warn"
	}
	return "error"
}
