package rest

import (
	"io"
	"net/http"
	"time"
)

// Long is a JSON body that is too large to hold in memory: First, followed by the pieces from Next.
// Unlike a Stream it is finite, and a drain waits for it.
type Long struct {
	First []byte
	Next  func() (piece []byte, err error)
}

// sendLong writes a Long. An error aborts the connection, so that a part is not mistaken for the
// whole.
func (s *Router) sendLong(w http.ResponseWriter, r *http.Request, body Long) (size int) {
	w.Header().Set("Content-Type", jsonKind)
	w.Header().Set("Connection", "close") // a drain may begin after the headers are sent
	w.Header().Add("Vary", "Accept-Encoding")
	if r.Method == http.MethodHead || !takesGzip(r) {
		w.WriteHeader(http.StatusOK)
		return s.writeLong(w, w, r, body)
	}
	w.Header().Set("Content-Encoding", "gzip")
	w.WriteHeader(http.StatusOK)
	g := s.gzip.over(w)
	defer s.gzip.done(g)
	size = s.writeLong(g, w, r, body)
	g.Close() // ignore a client that has disconnected
	return size
}

// writeLong writes the pieces to out, which is or wraps w.
func (s *Router) writeLong(out io.Writer, w http.ResponseWriter, r *http.Request, body Long) (size int) {
	if r.Method == http.MethodHead {
		return 0
	}
	control := http.NewResponseController(w)
	for piece := body.First; len(piece) > 0; {
		control.SetWriteDeadline(time.Now().Add(writeLimit))
		n, err := out.Write(piece)
		if size += n; err != nil {
			return size
		}
		if piece, err = body.Next(); err != nil {
			s.logInternal(r, err)
			panic(http.ErrAbortHandler)
		}
	}
	return size
}
