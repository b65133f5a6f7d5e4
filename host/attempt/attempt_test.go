package attempt

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

func TestMigrate_Outcomes(t *testing.T) {
	const done = `test -e "$DIR/done"`
	for name, c := range map[string]struct {
		m    manifest.Migration
		want string // the commands that ran, and the result
	}{
		"no check":        {manifest.Migration{Run: "true"}, "run done"},
		"nothing to do":   {manifest.Migration{Run: "true", Check: "true"}, "check skipped"},
		"work to do":      {manifest.Migration{Run: `touch "$DIR/done"`, Check: done}, "check check run check done"},
		"work is left":    {manifest.Migration{Run: "true", Check: done}, "check check run check check retry"},
		"an error":        {manifest.Migration{Run: "exit 3"}, "run retry"},
		"no such check":   {manifest.Migration{Run: "true", Check: `"$DIR/none"`}, "check unchanged"},
		"a signal":        {manifest.Migration{Run: "kill -9 $$"}, "run halt"},
		"a killed client": {manifest.Migration{Run: `sh -c 'kill -9 $$' && true`}, "run halt"},
		"the deadline":    {manifest.Migration{Run: "sleep 600", Deadline: time.Millisecond}, "run halt"},
	} {
		var got []string
		env := shell.Env{"DIR=" + t.TempDir()}
		m := migration{Migration: c.m, checkLimit: 5 * time.Minute}
		end := m.migrate(func(name, line string, limit time.Duration) shell.Outcome {
			got = append(got, name)
			return shell.Run(t.Context(), shell.Command{Name: name, Line: line, Timeout: limit, Env: env})
		})
		failure := end.Failure
		switch {
		case end.Skipped:
			got = append(got, "skipped")
		case failure == nil:
			got = append(got, "done")
		case end.NotRun:
			got = append(got, "unchanged")
		case failure.Retry:
			got = append(got, "retry")
		default:
			got = append(got, "halt")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q (%+v), want %s", name, got, failure, c.want)
		}
	}
}

func TestMigrate_LostConnection(t *testing.T) {
	for _, c := range []struct {
		exits           []int // of the commands, in their order
		want            string
		skipped, notRun bool
		fails           bool
	}{
		{exits: []int{1, 0, 0}, want: "check own check", skipped: true},
		{exits: []int{1, 1}, want: "check own", notRun: true, fails: true},
		{exits: []int{1, 0, 127}, want: "check own check", notRun: true, fails: true},
		{exits: []int{1, 0, 1, 0, 0}, want: "check own check run check"},
		{exits: []int{1, 0, 1, 0, 1, 0, 0}, want: "check own check run check own check"},
		{exits: []int{1, 0, 1, 0, 1, 1}, want: "check own check run check own", fails: true},
	} {
		var got []string
		m := migration{Migration: manifest.Migration{Run: "run", Check: "check"}, ownCheck: "own"}
		end := m.migrate(func(name, line string, _ time.Duration) shell.Outcome {
			exit := fmt.Sprint("exit ", c.exits[len(got)])
			got = append(got, line)
			return shell.Run(t.Context(), shell.Command{Name: name, Line: exit, Timeout: 5 * time.Minute})
		})
		if strings.Join(got, " ") != c.want {
			t.Errorf("%v: ran %q, want %s", c.exits, got, c.want)
		}
		if end.Skipped != c.skipped || end.NotRun != c.notRun || (end.Failure != nil) != c.fails {
			t.Errorf("%v: the attempt ends with %+v", c.exits, end)
		}
	}
}

func TestOutput_TextAndProgress(t *testing.T) {
	o := newOutput([]string{"first-half\nsecond-half", "hunter22"})
	padding := strings.Repeat(". ", lineLimit/2-2)
	for _, part := range []string{"\x1b[31mred\x1b[0m \x00\xff\r\nhun", "ter22 second-half\n",
		padding + "hunter22 and more\n",
		"progress 1 10\rprogress 7 10\nprogress -1 x\nprogress 1 99999999999999999"} {
		o.Write([]byte(part))
	}
	o.endLine()
	s := o.state()
	if want := []string{"red ??", "*** ***", padding + "***"}; !slices.Equal(s.Lines[:3], want) {
		t.Errorf("got %q, want %q", s.Lines[:3], want)
	}
	if s.Done != 7 || s.Total != 10 || s.Count != 7 {
		t.Errorf("got %d of %d in %d lines", s.Done, s.Total, s.Count)
	}
	if rest := since(s, 6).Lines; len(rest) != 1 {
		t.Errorf("after six lines: %q", rest)
	}
}

func TestOutput_Bounded(t *testing.T) {
	o := newOutput(nil)
	noise := bytes.Repeat([]byte{0xfe, 'x'}, 32<<10)
	for i := range 2000 {
		o.Write(noise)
		fmt.Fprintf(o, "\nline %d\n", i)
	}
	s := since(o.state(), 0)
	text := strings.Join(s.Lines, "\n")
	if len(text) > stateLimit+2*lineLimit || !utf8.ValidString(text) {
		t.Errorf("the state has %d bytes; valid UTF-8: %t", len(text), utf8.ValidString(text))
	}
	if !strings.HasSuffix(s.Lines[0], "lines of output are left out)") || !strings.HasSuffix(text, "line 1999") {
		t.Errorf("the lines go from %q to %q", s.Lines[0], s.Lines[len(s.Lines)-1])
	}
}

func TestOutput_CauseOfFailure(t *testing.T) {
	const failed = "run failed (exit status 1)"
	for printed, want := range map[string]string{
		"":                             failed,
		"progress 1 20\nprogress 2 20": failed,
		"disk full\nprogress 2 20":     failed + ": «disk full»",
		"Traceback:\ndb.DataError: division by zero\nLINE 1: x\n  ^": failed + ": «db.DataError: division by zero»",
	} {
		o := newOutput(nil)
		o.Write([]byte("ERROR of the check\n"))
		from := o.lineCount()
		o.Write([]byte(printed))
		o.endLine()
		quoted := strings.TrimSuffix(failed+": "+shell.Excerpt(printed), ": ")
		if got := o.withCause(quoted, from); got != want {
			t.Errorf("%q: got %q, want %q", printed, got, want)
		}
	}
}
