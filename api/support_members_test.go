package api

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/logtail"
)

// logged returns the log response of a member that has logged these lines.
func logged(t *testing.T, write func(*slog.Logger)) model.MemberLog {
	tail := logtail.New(slog.NewTextHandler(io.Discard, nil))
	write(slog.New(tail))
	unreadable, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := unreadable.Close(); err != nil {
		t.Fatal(err)
	}
	a := &API{Deps: Deps{Store: unreadable, Tail: tail, Process: process{}}}
	answer, err := a.handleLog(t.Context(), []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	return answer.(model.MemberLog)
}

func TestHandleLog_MasksFields(t *testing.T) {
	log := logged(t, func(log *slog.Logger) {
		log.Info(logtail.MigrationOutput, "migration", "split", "text", "db has the value hunter2")
		log.Info("login", "token", "hunter2")
	})
	if raw, _ := json.Marshal(log); strings.Contains(string(raw), "hunter2") || !strings.Contains(string(raw), "split") {
		t.Errorf("%s", raw)
	}
}

func TestHandleLog_SizeLimit(t *testing.T) {
	log := logged(t, func(log *slog.Logger) {
		for range 500 {
			log.Info(strings.Repeat("<", 1000)) // JSON escapes each "<" as six bytes
		}
		log.Info("newest")
	})
	raw, _ := json.Marshal(log)
	if len(raw) > port.Limit || log.Omitted+len(log.Lines) != 501 || log.Lines[len(log.Lines)-1].Message != "newest" {
		t.Errorf("%d bytes with %d lines, and %d omitted", len(raw), len(log.Lines), log.Omitted)
	}
}

func TestCollect_HangingAndPanickingParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		began, got := time.Now(), map[int]collected{}
		for one := range collectParts(t.Context(), time.Minute, []bundlePart{
			jsonPart("hangs", "", func(context.Context) (int, error) { <-release; return 0, nil }),
			jsonPart("panics", "", func(context.Context) (int, error) { panic("boom") }),
			jsonPart("works", "", func(context.Context) (int, error) { return 7, nil }),
		}) {
			got[one.index] = one
		}
		if len(got) != 2 || got[1].err == nil || string(got[2].content) != "7\n" || time.Since(began) != time.Minute {
			t.Errorf("after %s: %+v", time.Since(began), got)
		}
	})
}
