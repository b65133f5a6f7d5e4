package rest

import (
	"context"
	"net/http"
	"time"
)

// TextKind is the content type of plain text.
const TextKind = "text/plain; charset=utf-8"

// Stream is an open-ended body. Next waits for a piece, and reports whether more follow.
type Stream struct {
	Kind string
	Next func(context.Context) (piece []byte, more bool, err error)
}

// writeStream writes a stream until it ends, the login expires, or the member drains. After a drain the
// client reconnects to any member.
func (s *Router) writeStream(w http.ResponseWriter, r *http.Request, body Stream) (size int) {
	w.Header().Set("Content-Type", body.Kind)
	w.Header().Set("Connection", "close") // a drain does not wait for streams
	control := http.NewResponseController(w)
	w.WriteHeader(http.StatusOK)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	v := requestOf(r)
	v.begun = time.Now()
	s.drain.add(v, cancel)
	for {
		piece, more, err := body.Next(ctx)
		if v.recheck != nil && v.recheck() != nil {
			return size
		}
		control.SetWriteDeadline(time.Now().Add(writeLimit))
		n, broken := w.Write(piece)
		size += n
		if err != nil || broken != nil || control.Flush() != nil || !more {
			return size
		}
	}
}
