package main

import (
	"bufio"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func newPipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	return r, w
}

func TestLogQueue_CountsDropped(t *testing.T) {
	r, w := newPipe(t)
	q := newLogQueue(w)
	const lines = 3 * queueLines
	for i := range lines {
		fmt.Fprintf(q, "line %d\n", i) // nobody reads yet
	}
	read, last, missing := 0, -1, 0
	notice := regexp.MustCompile(`level=WARN msg="log lines were dropped.*lines=(\d+)`)
	for s := bufio.NewScanner(r); read+missing < lines && s.Scan(); {
		if m := notice.FindStringSubmatch(s.Text()); m != nil {
			n, _ := strconv.Atoi(m[1])
			missing += n
			continue
		}
		n, err := strconv.Atoi(strings.TrimPrefix(s.Text(), "line "))
		if err != nil || n <= last {
			t.Fatalf("line %d is followed by %q", last, s.Text())
		}
		read, last = read+1, n
	}
	if missing == 0 || read < queueLines || read+missing != lines {
		t.Errorf("%d lines were read and %d counted as dropped, of %d", read, missing, lines)
	}
	if q.Lost() != int64(missing) {
		t.Errorf("%d lines are missing, but Lost() = %d", missing, q.Lost())
	}
}

func TestLogQueue_CountsWriteErrors(t *testing.T) {
	out := &failing{broken: true}
	q := newLogQueue(out)
	for range 3 {
		fmt.Fprintln(q, "lost")
		q.Flush()
	}
	if issues := q.Issues(); len(issues) != 1 || !strings.Contains(issues[0], "broken pipe") {
		t.Errorf("while nothing can be written, the issues are %q", issues)
	}
	out.broken = false // nothing is being written: q was flushed
	fmt.Fprintln(q, "kept")
	q.Flush()
	if got := strings.Join(out.lines, ""); !strings.Contains(got, "lines=3\nkept\n") {
		t.Errorf("the log is %q", got)
	}
	if q.Lost() != 3 {
		t.Errorf("3 lines are missing, but Lost() = %d", q.Lost())
	}
	if issues := q.Issues(); issues != nil {
		t.Errorf("once lines are written again, the issues are %q", issues)
	}
}

type failing struct {
	broken bool
	lines  []string
}

func (f *failing) Write(p []byte) (int, error) {
	if f.broken {
		return 0, syscall.EPIPE
	}
	f.lines = append(f.lines, string(p))
	return len(p), nil
}
