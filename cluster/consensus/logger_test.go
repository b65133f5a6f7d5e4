package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLogger_ClosedConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	_, closed := l.Accept()
	_, refused := net.Dial("tcp", l.Addr().String())
	for _, c := range []struct {
		err  error
		want string
	}{
		{closed, "DEBUG"},
		{fmt.Errorf("msgpack decode error: %v", closed), "DEBUG"},
		{refused, "WARN"},
		{io.EOF, "WARN"},
		{errors.New("the log is corrupt"), "ERROR"},
	} {
		var out bytes.Buffer
		logger(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))).Error("failed to decode incoming command", "error", c.err)
		if !strings.Contains(out.String(), "level="+c.want+" ") {
			t.Errorf("%v: %s, want %s", c.err, out.String(), c.want)
		}
	}
}

func TestLogger_NoWarningForCatchUp(t *testing.T) {
	var out bytes.Buffer
	log := logger(slog.New(slog.NewTextHandler(&out, nil)))
	log.Warn("skipping application of old log", "index", 186)
	log.Warn("not part of stable configuration, aborting election")
	log.Warn("appendEntries rejected, sending older logs", "peer", "n2", "next", 1)
	if out.Len() > 0 {
		t.Errorf("routine messages were logged: %s", out.String())
	}
	if log.Warn("rejecting vote request"); out.Len() == 0 {
		t.Error("an unrelated warning was dropped")
	}
}

func TestLogger_NoErrorForRestart(t *testing.T) {
	for _, c := range []struct {
		msg  string
		args []any
		want string
	}{
		{"peer has newer term, stopping replication", []any{"peer", "n2"}, "DEBUG"},
		{"failed to decode incoming command", []any{"error", raft.ErrTransportShutdown}, "DEBUG"},
		{"failed to decode incoming command", []any{"error", errors.New("msgpack decode error [pos 9]: unexpected EOF")}, "WARN"},
		{"failed to appendEntries to", []any{"peer", "n2", "error", errors.New("raft is already shutdown")}, "DEBUG"},
		{"failed to heartbeat to", []any{"peer", "n2", "error", errors.New("context deadline exceeded")}, "WARN"},
		{"failed to make requestVote RPC", []any{"target", "n2", "error", errors.New("context canceled")}, "WARN"},
		{"failed to get log", []any{"index", 7, "error", raft.ErrLogNotFound}, "WARN"}, // compacted: a snapshot is sent
		{"failed to append to logs", []any{"error", errors.New("no space left on device")}, "ERROR"},
	} {
		var out bytes.Buffer
		logger(slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug}))).Error(c.msg, c.args...)
		if !strings.Contains(out.String(), "level="+c.want+" ") {
			t.Errorf("%swant %s", out.String(), c.want)
		}
	}
}
