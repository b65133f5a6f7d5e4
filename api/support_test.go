package api

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/logtail"
)

// loopback answers a member's calls to itself.
type loopback map[string]func(context.Context, json.RawMessage) (any, error)

func (l loopback) Handle(path string, answer func(context.Context, json.RawMessage) (any, error)) {
	l[path] = answer
}

func (l loopback) Call(ctx context.Context, _, path string, in, out any) error {
	question, _ := json.Marshal(in)
	answer, err := l[path](ctx, question)
	if err != nil {
		return err
	}
	raw, _ := json.Marshal(answer)
	return json.Unmarshal(raw, out)
}

func sampleTail() *logtail.Tail {
	tail := logtail.New(slog.NewTextHandler(io.Discard, nil))
	slog.New(tail).Info("first")
	slog.New(tail).Warn("second", "error", "login failed with known-password")
	slog.New(tail).Info("third")
	return tail
}

func TestMemberLog_Query(t *testing.T) {
	m := readyMember(t)
	const path = "/api/v3/system/members/m1/log?"
	read := func(query string) (log model.MemberLog, messages string) {
		if err := json.Unmarshal(m.want(t, "GET", path+query, "", 200, "").Body.Bytes(), &log); err != nil {
			t.Fatal(err)
		}
		for _, l := range log.Lines {
			messages += l.Message + " "
		}
		return log, strings.TrimSpace(messages)
	}
	all, _ := read("")
	if got := all.Lines[1].Fields[0].Value; got != "login failed with ***" {
		t.Errorf("the error is %q", got)
	}
	second := all.Lines[1].Time.Format("2006-01-02T15:04:05.999999999Z")
	for query, want := range map[string]string{
		"": "first second third", "level=warn": "second", "limit=2": "second third",
		"since=" + second: "second third", "after=" + second: "third", "after=" + all.Next: "",
	} {
		if log, got := read(query); got != want || log.Next != all.Next {
			t.Errorf("%s: %q up to %s, want %q up to %s", query, got, log.Next, want, all.Next)
		}
	}
	for _, query := range []string{"level=loud", "level=", "since=yesterday", "after=1", "limit=0", "member=n1"} {
		m.want(t, "GET", path+query, "", 400, "")
	}
	m.want(t, "GET", "/api/v3/system/members/n9/log", "", 404, "")
}

func TestSupportBundle_Audited(t *testing.T) {
	m := readyMember(t)
	m.want(t, "GET", "/api/v3/system/support-bundle?timeout=0", "", 400, "")
	m.want(t, "GET", "/api/v3/system/support-bundle", "", 200, "")
	if trail := m.want(t, "GET", "/api/v3/audit", "", 200, "").Body.String(); strings.Count(trail, "collected a support bundle") != 1 {
		t.Errorf("the audit trail: %s", trail)
	}
}

func TestSupportBundle_Hosts(t *testing.T) {
	m := memberAtLevel(t, fsm.Level)
	must(t, m.cluster, fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &model.PatchSchedule{Window: "Sun 02:00-05:00"}, By: "admin"})
	unpacked, err := gzip.NewReader(m.want(t, "GET", "/api/v3/system/support-bundle?timeout=600", "", 200, "").Body)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for archive := tar.NewReader(unpacked); ; {
		file, err := archive.Next()
		if err != nil {
			break
		}
		text, _ := io.ReadAll(archive) // a short read fails the comparison
		files[strings.TrimPrefix(file.Name, bundleFolder)] = string(text)
	}
	for file, want := range map[string]string{"hosts.json": `"libssl3"`, "patch-schedule.json": "Sun 02:00-05:00"} {
		if !strings.Contains(files[file], want) {
			t.Errorf("%s lacks %s: %s", file, want, files[file])
		}
	}
}
