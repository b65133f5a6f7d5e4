package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// logger adapts log for Raft. Raft's info lines become debug lines, because Theseus logs membership and
// upgrade events itself.
func logger(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Off, Output: io.Discard})
	l.RegisterSink(sink{log.With("part", "raft")})
	return l
}

type sink struct{ log *slog.Logger }

// Accept implements hclog.SinkAdapter; it sees every level.
func (s sink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	at := min(slogLevel(level), maxLevel(args))
	if routine(msg) {
		at = slog.LevelDebug
	}
	if !s.log.Enabled(context.Background(), at) {
		return
	}
	for i, a := range args {
		args[i] = plain(a)
	}
	s.log.Log(context.Background(), at, msg, args...)
}

// routine reports whether a message is normal during a start, join or leadership transfer.
func routine(msg string) bool {
	switch msg {
	case "skipping application of old log", "failed to get previous log", "appendEntries rejected, sending older logs",
		"peer has newer term, stopping replication",
		"not part of stable configuration, aborting election": // an observer has lost the leader
		return true
	}
	return false
}

func slogLevel(l hclog.Level) slog.Level {
	switch l {
	case hclog.Error:
		return slog.LevelError
	case hclog.Warn:
		return slog.LevelWarn
	}
	return slog.LevelDebug
}

// maxLevel returns the highest log level for a line with these arguments. Raft logs at ERROR whenever a
// member stops, and every member stops during an upgrade. A failed request to a peer is only a warning,
// because a faulty peer logs the error itself.
func maxLevel(args []any) slog.Level {
	level := slog.LevelError
	for _, a := range args {
		err, is := a.(error)
		var lost *net.OpError
		switch {
		case a == "peer", a == "target":
			level = slog.LevelWarn
		case !is:
		case mentions(err, net.ErrClosed, raft.ErrTransportShutdown, raft.ErrRaftShutdown, raft.ErrLeadershipLost, raft.ErrNothingNewToSnapshot):
			return slog.LevelDebug
		case mentions(err, io.EOF, syscall.ECONNRESET, raft.ErrLogNotFound), errors.As(err, &lost):
			level = slog.LevelWarn
		}
	}
	return level
}

// mentions reports whether err contains the text of one of causes. Raft wraps errors only as text.
func mentions(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return strings.Contains(err.Error(), cause.Error()) })
}

// plain converts Raft's format and struct arguments to strings.
func plain(a any) any {
	switch v := a.(type) {
	case hclog.Format:
		return fmt.Sprintf(v[0].(string), v[1:]...)
	case fmt.Stringer:
		return v.String()
	case error, string, int, int64, uint64, bool, float32, float64:
		return v
	}
	return fmt.Sprint(a)
}
