package logtail

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
)

func TestTail_KeepsNewestLines(t *testing.T) {
	tail := New(slog.NewTextHandler(io.Discard, nil))
	log := slog.New(tail)
	if len(tail.Lines()) != 0 || tail.Lines() == nil {
		t.Errorf("before the first line: %v", tail.Lines())
	}
	log.Debug("not logged, so not kept")
	log.With("member", "n1").WithGroup("raft").Error("apply", "error", errors.New("no"), "long", strings.Repeat("x", 2*textLimit))
	first := tail.Lines()
	if len(first) != 1 || first[0].Level != "error" || first[0].Message != "apply" || len(first[0].Data[5]) > textLimit+3 ||
		strings.Join(first[0].Data[:5], " ") != "member n1 raft.error no raft.long" {
		t.Fatalf("%+v", first)
	}
	for i := range linesKept + 10 {
		log.Info(fmt.Sprint("line ", i))
	}
	all := tail.Lines()
	if len(all) != linesKept || all[0].Message != "line 10" || all[linesKept-1].Message != fmt.Sprint("line ", linesKept+9) {
		t.Errorf("%d lines, from %q to %q", len(all), all[0].Message, all[len(all)-1].Message)
	}
}
