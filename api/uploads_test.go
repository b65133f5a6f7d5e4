package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/internal/testrig/gracefultest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/stage"
)

const stagePath = "/api/v3/system/upgrade/stage"

var someDigest = strings.Repeat("ab", 32)

func TestUpload_ContentRange(t *testing.T) {
	m := readyMember(t)
	for _, c := range []struct {
		query, span string
		want        stage.Request
	}{
		{"", "", stage.Request{Total: 5}},
		{"?sha256=" + someDigest, "", stage.Request{Digest: someDigest, Total: 5}},
		{"?sha256=sha256:" + strings.ToUpper(someDigest), "bytes 10-14/20", stage.Request{Digest: someDigest, Total: 20, Part: &stage.Part{From: 10, Until: 15}}},
		{"?sha256=" + someDigest, "bytes 0-4/5", stage.Request{Digest: someDigest, Total: 5, Part: &stage.Part{From: 0, Until: 5}}},
		{"?sha256=" + someDigest, "bytes */20", stage.Request{Digest: someDigest, Total: 20, Part: &stage.Part{From: stage.NoBytes}}},
		{"?exclude=n3,%20n4&exclude=n5&exclude=", "", stage.Request{Total: 5, Exclude: []string{"n3", "n4", "n5"}}},
	} {
		m.upgrader.came = stage.PartTaken
		w := m.do("POST", stagePath+c.query, "bytes", "Content-Range", c.span)
		if w.Code != http.StatusAccepted {
			t.Errorf("%s, %q: %d %s", c.query, c.span, w.Code, w.Body)
		}
		got := m.upgrader.in
		got.Body, c.want.By = nil, "admin"
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s, %q (-want +got): %s", c.query, c.span, diff)
		}
	}
}

func TestUpload_MalformedRange(t *testing.T) {
	m := readyMember(t)
	m.upgrader.upload = func(context.Context, io.Reader) error { return errors.New("it was read") }
	named := "?sha256=" + someDigest
	for _, c := range []struct{ query, span, word string }{
		{"", "bytes 0-4/5", "sha256"},
		{"?sha256=", "", "sha256"},
		{"?sha256=ab", "", "64 digits"},
		{named, "bytes 0-4", "FIRST-LAST/TOTAL"},
		{named, "items 0-4/5", "FIRST-LAST/TOTAL"},
		{named, "bytes 4-0/5", "ends before it begins"},
		{named, "bytes 0-5/5", "after the end"},
		{named, "bytes -1-4/5", "FIRST-LAST/TOTAL"},
		{named, "bytes 0-4/*", "FIRST-LAST/TOTAL"},
		{named, "bytes */0", "FIRST-LAST/TOTAL"},
		{named, "bytes 0-99999999999999999999/999999999999999999999", "FIRST-LAST/TOTAL"},
		{named, "bytes 0-5/10", "the body has 5"},
	} {
		w := m.do("POST", stagePath+c.query, "bytes", "Content-Range", c.span)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.word) {
			t.Errorf("%s, %q: %d %s", c.query, c.span, w.Code, w.Body)
		}
	}
}

func TestUpload_GapReportsOffset(t *testing.T) {
	m := readyMember(t)
	m.upgrader.err = errors.Join(&stage.Gap{From: 9, Size: 7})
	w := m.want(t, "POST", stagePath+"?sha256="+someDigest, "bytes", http.StatusRequestedRangeNotSatisfiable, "")
	if w.Header().Get("Range") != "bytes=0-6" || !strings.Contains(w.Body.String(), "continue from byte 7") {
		t.Errorf("Range %q, %s", w.Header().Get("Range"), w.Body)
	}
	m.upgrader.err = &stage.Gap{From: stage.NoBytes, Size: 7}
	if w := m.do("POST", stagePath+"?sha256="+someDigest, ""); !strings.Contains(w.Body.String(), "the request is empty, which marks the end of the upload, but only 7 bytes were received") {
		t.Errorf("%s", w.Body)
	}
	m.upgrader.err = &stage.Gap{From: 9}
	if w := m.do("POST", stagePath+"?sha256="+someDigest, "bytes"); w.Header().Get("Range") != "" {
		t.Errorf("Range is %q although no bytes were received", w.Header().Get("Range"))
	}
}

func TestUpload_ProgressByDigest(t *testing.T) {
	m := readyMember(t)
	m.want(t, "GET", stagePath+"?sha256="+someDigest, "", 200, `{"Path":"sha256:`+someDigest+`","Size":3,"Total":5}`)
	m.want(t, "GET", stagePath, "", 400, "")
	m.upgrader.err = model.Problemf(model.NotFound, "nobody has any of it")
	m.want(t, "GET", stagePath+"?sha256="+someDigest, "", 404, "")
}

func TestInlineUpload_RespondsLikeStage(t *testing.T) {
	m := readyMember(t)
	m.upgrader.came = stage.NewlyStaged
	m.want(t, "POST", "/api/v3/system/upgrade", "bytes", 201, `{"Path":"sha256:00","Size":5}`)
	if total := m.upgrader.in.Total; total != 5 {
		t.Errorf("the announced size is passed on as %d", total)
	}
	m.upgrader.err = model.Problemf(model.Conflict, "this cluster has 3 members")
	m.want(t, "POST", "/api/v3/system/upgrade", "bytes", 409, "")
}

var resumable = stagePath + "?sha256=" + someDigest

// begun starts an upload of size bytes, and sends text as its first part.
func (s site) begun(t *testing.T, m *member, path string, size int, text string) *gracefultest.Conn {
	t.Helper()
	c := s.MustDial(t)
	if err := c.Send(gracefultest.Request("POST", path, m.basic, fmt.Sprintf("Content-Length: %d\r\n\r\n%s", size, text))); err != nil {
		t.Fatal(err)
	}
	return c
}

func wantAnswer(t *testing.T, c *gracefultest.Conn, status int, word string) {
	t.Helper()
	r, body, err := c.Receive("POST")
	if err != nil || r.StatusCode != status || !strings.Contains(string(body), word) {
		t.Errorf("%v %s %v, want %d and %q", r, body, err, status, word)
	}
}

func TestUpload_EndedByDrain(t *testing.T) {
	m, s := readyMember(t), newSite(t)
	s.serve(t, m.API).LameDuck()
	wantAnswer(t, s.begun(t, m, resumable, 10, "bytes"), http.StatusServiceUnavailable, "the data received so far is kept")
	wantAnswer(t, s.begun(t, m, stagePath, 10, "bytes"), http.StatusServiceUnavailable, "nothing was changed")
}
