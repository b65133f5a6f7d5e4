// Package trace propagates a request's identity in the W3C traceparent format, and passes the
// request's spans to a Recorder.
package trace

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"strings"
)

// Header is the HTTP header that propagates a Place.
const Header = "Traceparent"

// Place is a span context: the position of an operation in its trace.
type Place struct {
	trace    [16]byte
	span     [8]byte
	parent   [8]byte // zero for a root span
	flags    byte
	recorder *Recorder // nil: nothing is recorded
}

// Begin returns a new span below the one in a traceparent header. If the header is missing or invalid, it
// starts a new trace.
func Begin(header string) Place {
	p, sent := parse(header)
	if !sent {
		rand.Read(p.trace[:]) // never fails
	}
	return p.child()
}

// child returns a new span below p.
func (p Place) child() Place {
	p.parent = p.span
	rand.Read(p.span[:])
	return p
}

// Trace returns the trace ID in hex.
func (p Place) Trace() string { return hex.EncodeToString(p.trace[:]) }

// Span returns the span ID in hex.
func (p Place) Span() string { return hex.EncodeToString(p.span[:]) }

// String returns the traceparent header for outgoing requests.
func (p Place) String() string {
	return "00-" + p.Trace() + "-" + p.Span() + "-" + hex.EncodeToString([]byte{p.flags})
}

// parse parses the fields common to all versions of the traceparent header.
func parse(header string) (p Place, ok bool) {
	const length = len("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")
	if len(header) < length || header != strings.ToLower(header) || header[:2] == "ff" {
		return p, false
	}
	if rest := header[length:]; rest != "" && (header[:2] == "00" || rest[0] != '-') {
		return p, false
	}
	parts := strings.Split(header[:length], "-")
	if len(parts) != 4 {
		return p, false
	}
	var version, flags [1]byte
	for i, into := range [][]byte{version[:], p.trace[:], p.span[:], flags[:]} {
		if hex.DecodedLen(len(parts[i])) != len(into) {
			return Place{}, false
		}
		if _, err := hex.Decode(into, []byte(parts[i])); err != nil {
			return Place{}, false
		}
	}
	p.flags = flags[0]
	if p.trace == [16]byte{} || p.span == [8]byte{} {
		return Place{}, false
	}
	return p, true
}

// Key is the context key for a *Place.
type Key struct{}

// With returns a context that carries p.
func With(ctx context.Context, p Place) context.Context { return context.WithValue(ctx, Key{}, &p) }

// Of returns the Place in ctx, if any.
func Of(ctx context.Context) (p Place, ok bool) {
	at, ok := ctx.Value(Key{}).(*Place)
	if !ok {
		return p, false
	}
	return *at, true
}
