// Package trace propagates a request's identity in the W3C traceparent format, and passes the
// request's spans to a Recorder.
package trace

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"strings"
)

// Header is the one that passes a Place on.
const Header = "Traceparent"

// Place is that of a request in its trace.
type Place struct {
	trace    [16]byte
	span     [8]byte
	parent   [8]byte // the span that this one is a part of; zero: none
	flags    byte
	recorder *Recorder // nil: nothing is recorded
}

// Begin is the place of a request that came with this header. Without a good one a trace begins.
func Begin(header string) Place {
	p, sent := read(header)
	if !sent {
		rand.Read(p.trace[:]) // never fails, says crypto/rand
	}
	return p.part()
}

// part is a place of its own below p.
func (p Place) part() Place {
	p.parent = p.span
	rand.Read(p.span[:])
	return p
}

// Trace is the same for all that comes of one request.
func (p Place) Trace() string { return hex.EncodeToString(p.trace[:]) }

// Span is this request's own.
func (p Place) Span() string { return hex.EncodeToString(p.span[:]) }

// String is the header for what is asked on behalf of the request.
func (p Place) String() string {
	return "00-" + p.Trace() + "-" + p.Span() + "-" + hex.EncodeToString([]byte{p.flags})
}

// read takes what every version of the header begins with.
func read(header string) (p Place, ok bool) {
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

// Key is that of a *Place in a context.
type Key struct{}

// With is ctx on behalf of a request.
func With(ctx context.Context, p Place) context.Context { return context.WithValue(ctx, Key{}, &p) }

// Of is the place of the request that ctx is on behalf of, if it is for one.
func Of(ctx context.Context) (p Place, some bool) {
	at, some := ctx.Value(Key{}).(*Place)
	if !some {
		return p, false
	}
	return *at, true
}
