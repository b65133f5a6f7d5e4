package trace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/internal/proxy"
)

// The code in otlp*.go exports spans to a collector with OTLP over HTTP. It never blocks the caller, and
// drops spans that the collector does not accept.
//
// The OpenTelemetry SDK would pull in gRPC and grow the daemon, which every upgrade copies to each
// member, from 20 MB to 26 MB. This package adds 0.1 MB.

const (
	queueSpans = 4096
	batchSpans = 512
	gather     = 2 * time.Second // how long a batch collects spans
	sendLimit  = 5 * time.Second
)

// ExporterConfig configures an Exporter.
type ExporterConfig struct {
	URL    string      // of the collector
	Header http.Header // for the collector, such as a token
	// Process holds the OpenTelemetry resource attributes.
	Process []Attribute
	Log     *slog.Logger
}

// Exporter sends spans in batches.
type Exporter struct {
	ExporterConfig
	client  *http.Client
	spans   chan Span
	flushes chan chan struct{}
	missed  atomic.Int64 // spans dropped on a full queue since the last batch
	dropped int64        // counted since the last successful export
}

// NewExporter returns an Exporter. The caller must call Run.
func NewExporter(c ExporterConfig) *Exporter {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // follow no redirect: the headers are for this collector only
	return &Exporter{ExporterConfig: c, client: &http.Client{Transport: http.DefaultTransport.(*http.Transport).Clone(), CheckRedirect: stay},
		spans: make(chan Span, queueSpans), flushes: make(chan chan struct{})}
}

// Take queues or drops s. It never blocks.
func (x *Exporter) Take(s Span) {
	select {
	case x.spans <- s:
	default:
		x.missed.Add(1)
	}
}

// Flush waits until all queued spans are sent or dropped, or ctx is done. It does nothing on a nil Exporter.
func (x *Exporter) Flush(ctx context.Context) {
	if x == nil {
		return
	}
	flushed := make(chan struct{})
	select {
	case x.flushes <- flushed:
	case <-ctx.Done():
		return
	}
	select {
	case <-flushed:
	case <-ctx.Done():
	}
}

// Run sends spans until ctx is done.
func (x *Exporter) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-x.spans:
			x.batch(ctx, s)
		case flushed := <-x.flushes:
			x.drain(ctx)
			close(flushed)
		}
	}
}

// batch collects the spans that arrive shortly after the first, and sends them together.
func (x *Exporter) batch(ctx context.Context, first Span) {
	all := []Span{first}
	end := time.After(gather)
	for len(all) < batchSpans {
		select {
		case s := <-x.spans:
			all = append(all, s)
			continue
		case flushed := <-x.flushes:
			x.send(ctx, all)
			x.drain(ctx)
			close(flushed)
			return
		case <-end:
		case <-ctx.Done():
		}
		break
	}
	x.send(ctx, all)
}

// drain sends all queued spans.
func (x *Exporter) drain(ctx context.Context) {
	for len(x.spans) > 0 {
		var all []Span
		for len(x.spans) > 0 && len(all) < batchSpans {
			all = append(all, <-x.spans)
		}
		x.send(ctx, all)
	}
}

// send posts spans without retrying. It logs when the collector starts failing and when it recovers.
func (x *Exporter) send(ctx context.Context, spans []Span) {
	err := x.post(ctx, spans)
	if ctx.Err() != nil {
		return
	}
	missed := x.missed.Swap(0)
	if p, partial := errors.AsType[partialSuccess](err); partial {
		missed += p.rejected
	} else if err != nil {
		missed += int64(len(spans))
	}
	switch {
	case missed > 0 && x.dropped == 0:
		if err == nil {
			err = errors.New("the collector is too slow: the span queue is full")
		}
		x.Log.Warn("spans are dropped until the trace collector accepts them", "collector", host(x.URL), "error", err)
	case missed == 0 && x.dropped > 0:
		x.Log.Info("the trace collector accepts spans again", "collector", host(x.URL), "dropped", x.dropped)
		x.dropped = 0
	}
	x.dropped += missed
}

func (x *Exporter) post(ctx context.Context, spans []Span) error {
	body, err := encode(x.Process, spans)
	if err != nil {
		return fmt.Errorf("encode spans: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, sendLimit)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, x.URL, bytes.NewReader(body))
	if err != nil {
		return proxy.Cause(err)
	}
	if x.Header != nil {
		r.Header = x.Header.Clone()
	}
	r.Header.Set("Content-Type", "application/x-protobuf")
	answer, err := x.client.Do(r)
	if err != nil {
		return proxy.Cause(err)
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 64<<10)) // only the status matters, so ignore a truncated body
	if answer.StatusCode/100 != 2 {
		return fmt.Errorf("the collector returned %s", answer.Status)
	}
	if p := partialSuccessIn(text); p.rejected > 0 {
		return p
	}
	return nil
}

// host returns the part of a URL that is safe to log. The rest may hold a password or key.
func host(text string) string {
	if u, err := url.Parse(text); err == nil {
		return u.Host
	}
	return "(not a URL)"
}
