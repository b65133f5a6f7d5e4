package trace

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// run starts an exporter that sends to a collector until the test ends.
func run(t *testing.T, collector http.HandlerFunc) (x *Exporter, log *bytes.Buffer) {
	t.Helper()
	s := httptest.NewServer(collector)
	t.Cleanup(s.Close)
	log = &bytes.Buffer{}
	x = NewExporter(ExporterConfig{URL: s.URL + "/v1/traces?key=secret", Header: http.Header{"Authorization": {"Bearer secret"}}, Log: slog.New(slog.NewTextHandler(log, nil)),
		Process: []Attribute{{Key: "service.name", Value: "theseusd"}}})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { x.Run(ctx); close(done) }()
	t.Cleanup(func() { cancel(); <-done })
	return x, log
}

func TestExporter_Sends(t *testing.T) {
	got := &spans.TracesData{}
	x, _ := run(t, func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = proto.Unmarshal(body, got)
		}
		if err != nil || r.Header.Get("Authorization") != "Bearer secret" || r.Header.Get("Content-Type") != "application/x-protobuf" {
			t.Errorf("request headers %v: %v", r.Header, err)
		}
	})
	recorder := &Recorder{Take: x.Take, Ratio: 1}
	at := recorder.Begin("")
	_, span := Start(With(t.Context(), at), Client, "ask\xff")
	span.Set("key", "value")
	span.Done(io.EOF)
	x.Flush(t.Context())
	if len(got.ResourceSpans) != 1 || len(got.ResourceSpans[0].ScopeSpans[0].Spans) != 1 {
		t.Fatalf("got %v", got)
	}
	of, s := got.ResourceSpans[0].Resource.Attributes[0], got.ResourceSpans[0].ScopeSpans[0].Spans[0]
	if of.Key != "service.name" || of.Value.GetStringValue() != "theseusd" || !bytes.Equal(s.TraceId, raw(at.Trace())) || !bytes.Equal(s.ParentSpanId, raw(at.Span())) ||
		s.Name != "ask\uFFFD" || s.Kind != spans.Span_SPAN_KIND_CLIENT || s.Status.GetMessage() != "EOF" || s.Attributes[0].Value.GetStringValue() != "value" ||
		s.StartTimeUnixNano == 0 || s.EndTimeUnixNano < s.StartTimeUnixNano {
		t.Errorf("of %v: %v", of, s)
	}
}

func TestExporter_FailingCollector(t *testing.T) {
	var works atomic.Bool
	x, log := run(t, func(w http.ResponseWriter, _ *http.Request) {
		if !works.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	for range 3 {
		x.Take(Span{})
		x.Flush(t.Context())
	}
	works.Store(true)
	for range 2 {
		x.Take(Span{})
		x.Flush(t.Context())
	}
	lines := log.String()
	if strings.Count(lines, "\n") != 2 || !strings.Contains(lines, "503 Service Unavailable") || !strings.Contains(lines, "dropped=3") || strings.Contains(lines, "secret") {
		t.Errorf("logged: %s", lines)
	}
}

func TestExporter_HangingCollector(t *testing.T) {
	asked, end := make(chan struct{}), make(chan struct{})
	first := sync.OnceFunc(func() { close(asked) })
	x, _ := run(t, func(http.ResponseWriter, *http.Request) {
		first()
		<-end
	})
	defer close(end)
	x.Take(Span{})
	ctx, cancel := context.WithCancel(t.Context())
	flushed := make(chan struct{})
	go func() { x.Flush(ctx); close(flushed) }()
	<-asked
	for range 2 * queueSpans {
		x.Take(Span{})
	}
	cancel()
	<-flushed
	if missed := x.missed.Load(); missed != queueSpans {
		t.Errorf("%d spans dropped, want %d", missed, queueSpans)
	}
	(*Exporter)(nil).Flush(context.Background())
}
