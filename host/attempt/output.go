package attempt

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/scrub"
)

const (
	linesKept  = 500      // as many as a job's log has
	lineLimit  = 1000     // the bytes of a line that are shown
	stateLimit = 64 << 10 // the bytes of the lines in one state, and so in one command of the cluster's log
	maxFigure  = 1e15     // keeps a percentage from overflowing
)

// output keeps the last lines and the progress figure of an attempt, in bounded memory. It is safe for concurrent use.
type output struct {
	secrets []string // longest first
	keep    int      // the bytes kept of a line: enough to mask a secret that begins in the part that is shown

	mu          sync.Mutex // guards the fields below
	ring        [linesKept][]byte
	count       int64
	open        []byte // the unfinished line
	done, total int64
}

func newOutput(secrets []string) *output {
	o := &output{}
	for _, secret := range secrets {
		o.secrets = append(o.secrets, strings.FieldsFunc(secret, func(r rune) bool { return r == '\n' || r == '\r' })...)
	}
	slices.SortFunc(o.secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	o.keep = lineLimit
	if len(o.secrets) > 0 {
		o.keep += len(o.secrets[0])
	}
	return o
}

// Write splits the output into lines. A carriage return ends one too, as progress bars use it.
func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for rest := p; len(rest) > 0; {
		end := bytes.IndexAny(rest, "\r\n")
		if end < 0 {
			o.extend(rest)
			break
		}
		o.extend(rest[:end])
		o.finish()
		rest = rest[end+1:]
	}
	return len(p), nil
}

func (o *output) extend(part []byte) {
	o.open = append(o.open, part[:min(len(part), o.keep-len(o.open))]...)
}

// endLine finishes a command's last line, if that lacks its newline.
func (o *output) endLine() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.finish()
}

func (o *output) finish() {
	if len(o.open) == 0 {
		return
	}
	if figures, found := bytes.CutPrefix(o.open, []byte("progress ")); found {
		o.readProgress(strings.Fields(string(figures)))
	}
	slot := &o.ring[o.count%linesKept]
	*slot, o.open = o.open, (*slot)[:0]
	o.count++
}

func (o *output) readProgress(words []string) {
	if len(words) != 2 {
		return
	}
	done, errDone := strconv.ParseUint(words[0], 10, 64)
	total, errTotal := strconv.ParseUint(words[1], 10, 64)
	if errDone != nil || errTotal != nil || max(done, total) > maxFigure {
		return
	}
	o.done, o.total = int64(done), int64(total)
	if total > 0 { // a total is often an estimate
		o.total = max(o.total, o.done)
	}
}

// namesError matches a line such as the one that names the exception in a traceback.
var namesError = lazyregexp.New(`^\S*(Error|Exception)\b.*: |\b(ERROR|FATAL)\b|(?i)\berror: |^panic: `)

// causeLines is the number of a command's last lines that are searched for its error.
const causeLines = 20

// withCause returns a command's failure with one line of its output in place of the quoted end, since the job's log
// has the rest. That is the last line that names an error, or else the last one. from counts the earlier lines.
func (o *output) withCause(failure string, from int64) string {
	s := o.state()
	own := s.Lines[len(s.Lines)-int(min(s.Count-from, int64(len(s.Lines)), causeLines)):]
	cause := ""
	for _, line := range slices.Backward(own) {
		if namesError.MatchString(line) {
			cause = line
			break
		}
		if cause == "" && !strings.HasPrefix(line, "progress ") {
			cause = strings.TrimSpace(line)
		}
	}
	if len(own) == 0 { // the failure quotes nothing
		return failure
	}
	head, _, _ := strings.Cut(failure, ": ")
	if cause == "" {
		return head
	}
	return head + ": " + scrub.Quote(shell.Excerpt(cause))
}

func (o *output) lineCount() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.count
}

// state returns the figure, and as many of the last lines as fit into stateLimit.
func (o *output) state() host.AttemptState {
	o.mu.Lock()
	s := host.AttemptState{Count: o.count, Done: o.done, Total: o.total}
	for n, size := o.count-1, 0; n >= max(0, o.count-linesKept) && size < stateLimit; n-- {
		line := o.ring[n%linesKept]
		s.Lines = append(s.Lines, string(line))
		size += len(line)
	}
	o.mu.Unlock()
	slices.Reverse(s.Lines)
	for i, line := range s.Lines {
		s.Lines[i] = o.text(line)
	}
	return s
}

var colour = lazyregexp.New("\x1b\\[[0-9;]*[A-Za-z]")

// text returns a line without secrets and control characters, as valid UTF-8.
func (o *output) text(line string) string {
	shown := min(len(line), lineLimit)
	for _, secret := range o.secrets { // do not cut through a secret
		from := max(0, shown-len(secret)+1)
		if at := strings.Index(line[from:], secret); at >= 0 && from+at < shown {
			shown = from + at + len(secret)
		}
	}
	line = colour.ReplaceAllString(line[:shown], "")
	for _, secret := range o.secrets {
		line = strings.ReplaceAll(line, secret, scrub.Mask)
	}
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\t':
			return ' '
		case r == unicode.ReplacementChar, !unicode.IsGraphic(r):
			return '?'
		}
		return r
	}, scrub.Output(line))
}

// since returns a state without its first lines, of which the caller has had a number.
func since(s host.AttemptState, after int64) host.AttemptState {
	s.Count = max(s.Count, after)
	fresh := s.Count - after
	if lost := fresh - int64(len(s.Lines)); lost > 0 {
		s.Lines = slices.Insert(s.Lines, 0, fmt.Sprintf("(%d lines of output are left out)", lost))
	} else {
		s.Lines = s.Lines[-lost:]
	}
	return s
}
