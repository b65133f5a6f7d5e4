package trace

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
)

// sampled is the traceparent flag that tells every participant to record the trace.
const sampled = 1

// Recorder receives the spans of one process. A nil Recorder records nothing.
type Recorder struct {
	// Take is called with each finished span. It runs on the request's path, so it should be fast.
	Take func(Span)
	// Ratio is the fraction of new traces that are recorded, from 0 to 1. An incoming trace keeps its
	// caller's decision.
	Ratio float64
}

// Begin is like the function Begin, but attaches r if the trace is sampled.
func (r *Recorder) Begin(header string) Place {
	p := Begin(header)
	if r == nil {
		return p
	}
	if p.parent == [8]byte{} && r.samples(p) {
		p.flags |= sampled
	}
	if p.flags&sampled != 0 {
		p.recorder = r
	}
	return p
}

// samples reports whether to record a new trace. It decides by the trace ID, as OpenTelemetry does.
func (r *Recorder) samples(p Place) bool {
	return float64(binary.BigEndian.Uint64(p.trace[8:])>>1) < r.Ratio*math.MaxInt64
}

// Known derives a Place from names, so that every process gets the same IDs. It is for work that belongs to
// no request and outlasts process restarts. whole names the trace, and part names the span.
func (r *Recorder) Known(whole, part string) Place {
	trace, span := sha256.Sum256([]byte(whole)), sha256.Sum256([]byte(whole+"\n"+part))
	return Place{trace: [16]byte(trace[:]), span: [8]byte(span[:]), flags: sampled, recorder: r}
}

// Below returns p with other as its parent span.
func (p Place) Below(other Place) Place {
	p.parent = other.span
	return p
}
