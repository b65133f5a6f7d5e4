package trace

import (
	"encoding/hex"
	"strings"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

var kinds = map[Kind]spans.Span_SpanKind{
	Internal: spans.Span_SPAN_KIND_INTERNAL, Server: spans.Span_SPAN_KIND_SERVER, Client: spans.Span_SPAN_KIND_CLIENT,
}

// encode returns the body of an export request. It uses TracesData, which has the same encoding as the request
// type, because importing the request type would link gRPC into the daemon.
func encode(process []Attribute, all []Span) ([]byte, error) {
	scope := &spans.ScopeSpans{Scope: &common.InstrumentationScope{Name: "theseusd"}}
	for _, s := range all {
		scope.Spans = append(scope.Spans, encoded(s))
	}
	return proto.Marshal(&spans.TracesData{ResourceSpans: []*spans.ResourceSpans{{
		Resource: &resource.Resource{Attributes: attributes(process)}, ScopeSpans: []*spans.ScopeSpans{scope}}}})
}

func encoded(s Span) *spans.Span {
	one := &spans.Span{TraceId: raw(s.Trace()), SpanId: raw(s.Span()), ParentSpanId: raw(s.Parent()), Name: validUTF8(s.Name), Kind: kinds[s.Kind],
		StartTimeUnixNano: nanos(s.Start), EndTimeUnixNano: nanos(s.End), Attributes: attributes(s.Attributes)}
	if s.Failed {
		one.Status = &spans.Status{Code: spans.Status_STATUS_CODE_ERROR, Message: validUTF8(s.Failure)}
	}
	return one
}

func attributes(all []Attribute) (encoded []*common.KeyValue) {
	for _, a := range all {
		v := &common.AnyValue{}
		switch of := a.Value.(type) {
		case int:
			v.Value = &common.AnyValue_IntValue{IntValue: int64(of)}
		case string:
			v.Value = &common.AnyValue_StringValue{StringValue: validUTF8(of)}
		}
		encoded = append(encoded, &common.KeyValue{Key: a.Key, Value: v})
	}
	return encoded
}

// validUTF8 replaces invalid UTF-8, for which protobuf would reject the whole batch.
func validUTF8(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

func nanos(t time.Time) uint64 { return uint64(t.UnixNano()) }

func raw(id string) []byte {
	b, _ := hex.DecodeString(id) // IDs are always valid hex
	return b
}
