// Package otlptest provides an OTLP collector that records spans for tests.
package otlptest

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"sync"

	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a received span.
type Span struct {
	Process           string // the sender's service.instance.id
	Trace, ID, Parent string
	*spans.Span
}

func (s Span) String() string {
	return fmt.Sprintf("%s in %s of %s: %s below %s", s.Name, s.Trace, s.Process, s.ID, s.Parent)
}

// Collector is an OTLP/HTTP handler that records spans.
type Collector struct {
	mu  sync.Mutex // guards all
	all []Span
}

func (c *Collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var got spans.TracesData
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = proto.Unmarshal(body, &got)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, of := range got.ResourceSpans {
		process := ""
		for _, a := range of.Resource.GetAttributes() {
			if a.Key == "service.instance.id" {
				process = a.Value.GetStringValue()
			}
		}
		for _, scope := range of.ScopeSpans {
			for _, s := range scope.Spans {
				c.all = append(c.all, Span{process, hex.EncodeToString(s.TraceId), hex.EncodeToString(s.SpanId), hex.EncodeToString(s.ParentSpanId), s})
			}
		}
	}
}

// Spans returns the spans received so far.
func (c *Collector) Spans() []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]Span(nil), c.all...)
}
