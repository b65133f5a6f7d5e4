package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
)

// answerTo serves r with a router whose only handler is h, and returns the response and the log.
func answerTo(t *testing.T, h Handler, r *http.Request) (w *httptest.ResponseRecorder, logged string) {
	t.Helper()
	var log bytes.Buffer
	s := New(slog.New(slog.NewTextHandler(&log, nil)), func(err error) error { return err })
	s.Get("/it", s.Endpoint(h))
	w = httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w, log.String()
}

// wantError checks that a response has the status and an error body.
func wantError(t *testing.T, w *httptest.ResponseRecorder, status int) (e model.Error) {
	t.Helper()
	if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil || w.Code != status || e.Code != status || e.Type == "" || len(e.Messages) == 0 {
		t.Fatalf("got %d %s, want the error %d: %v", w.Code, w.Body, status, err)
	}
	return e
}

func TestHandler_PanicLoggedAndHidden(t *testing.T) {
	w, log := answerTo(t, func(http.Header, *http.Request) (int, any, error) { panic("the inside") }, httptest.NewRequest("GET", "/it", nil))
	wantError(t, w, 500)
	if strings.Contains(w.Body.String(), "inside") {
		t.Errorf("shown: %s", w.Body)
	}
	if !strings.Contains(log, "panic: the inside") || !strings.Contains(log, "answer_test.go") || !strings.Contains(log, w.Header().Get("X-Request-Id")) {
		t.Errorf("logged: %s", log)
	}
}

func TestHandler_UnencodableBody(t *testing.T) {
	w, _ := answerTo(t, func(http.Header, *http.Request) (int, any, error) { return 200, make(chan int), nil }, httptest.NewRequest("GET", "/it", nil))
	wantError(t, w, 500)
}

func TestHandler_InternalErrorHidden(t *testing.T) {
	w, log := answerTo(t, func(http.Header, *http.Request) (int, any, error) { return 200, "well", errors.New("a secret") }, httptest.NewRequest("GET", "/it", nil))
	wantError(t, w, 500)
	if strings.Contains(w.Body.String(), "secret") || !strings.Contains(log, "secret") {
		t.Errorf("shown: %s, logged: %s", w.Body, log)
	}
}

func TestRefusal_StatusAndHeader(t *testing.T) {
	refused := &Refusal{Status: 416, Header: map[string]string{"Range": "bytes=0-6"}, Message: "continue from byte 7"}
	w, _ := answerTo(t, func(http.Header, *http.Request) (int, any, error) { return 0, nil, errors.Join(refused) }, httptest.NewRequest("GET", "/it", nil))
	if e := wantError(t, w, 416); e.Messages[0] != refused.Message || w.Header().Get("Range") != "bytes=0-6" {
		t.Errorf("got %+v with %v", e, w.Header())
	}
}

func TestProblem_StatusByKind(t *testing.T) {
	want := map[model.Kind]int{model.Malformed: 400, model.Unauthorized: 401, model.Forbidden: 403, model.NotFound: 404,
		model.Conflict: 409, model.TooLarge: 413, model.Refused: 422, model.Unavailable: 503, "": 500}
	for kind, status := range want {
		if got := statusOf(kind); got != status {
			t.Errorf("%s: %d, want %d", kind, got, status)
		}
	}
}

// A call to the leader continues the same trace.
func TestTrace_InLogAndContext(t *testing.T) {
	const sent = "0af7651916cd43dd8448eb211c80319c"
	r := httptest.NewRequest("GET", "/it", nil)
	r.Header.Set("traceparent", "00-"+sent+"-b7ad6b7169203331-01")
	w, log := answerTo(t, func(_ http.Header, r *http.Request) (int, any, error) {
		at, _ := trace.Of(r.Context())
		return 0, nil, errors.New("passed on as " + at.String())
	}, r)
	wantError(t, w, 500)
	id := w.Header().Get("X-Request-Id")
	if !strings.Contains(log, " id="+id+" trace="+sent+" ") || !strings.Contains(log, "passed on as 00-"+sent+"-"+id+"-01") {
		t.Errorf("logged: %s", log)
	}
}

func TestSpan_HasRouteButNoSecrets(t *testing.T) {
	var got []string
	s := New(slog.New(slog.DiscardHandler), func(err error) error { return err })
	s.Trace(&trace.Recorder{Ratio: 1, Take: func(one trace.Span) {
		got = append(got, fmt.Sprint(one.Name, " ", one.Failed, one.Failure, one.Attributes[:3]))
	}})
	e := s.Endpoint(func(http.Header, *http.Request) (int, any, error) { return 0, nil, errors.New("a secret") })
	s.Get(Root+"/it/{name}", e)
	s.Get("/livez", e)
	for _, path := range []string{Root + "/it/secret", Root + "/it/secret?Token=secret", "/livez", Root + "/secret"} {
		r := httptest.NewRequest("GET", path, nil)
		r.Header.Set("Authorization", "Bearer secret")
		s.ServeHTTP(httptest.NewRecorder(), r)
	}
	const route = "/api/v3/it/{name}"
	const known = "[{http.request.method GET} {http.route " + route + "} {http.response.status_code "
	if want := []string{"GET " + route + " true" + known + "500}]", "GET " + route + " false" + known + "400}]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
