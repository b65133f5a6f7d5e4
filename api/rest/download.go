package rest

import (
	"io"
	"net/http"
	"strconv"
	"time"
)

// Download is a streamed body of known size. Body is closed afterwards.
type Download struct {
	Kind string
	Size int64
	Body io.ReadCloser
}

// send writes a download, and disconnects a client that stalls. Content-Length lets the client
// detect truncation.
func (s *Router) send(w http.ResponseWriter, r *http.Request, d Download) int {
	defer d.Body.Close()
	w.Header().Set("Content-Type", d.Kind)
	w.Header().Set("Content-Length", strconv.FormatInt(d.Size, 10))
	if s.drain.isOn() {
		w.Header().Set("Connection", "close")
	}
	if r.Method == http.MethodHead {
		return 0
	}
	n, err := io.Copy(paced{w, http.NewResponseController(w)}, d.Body)
	if err != nil || n != d.Size {
		s.log.Warn("could not send a file", "bytes", n, "of", d.Size, "error", err)
	}
	return int(n)
}

// paced renews the write deadline for each write.
type paced struct {
	io.Writer
	control *http.ResponseController
}

func (p paced) Write(piece []byte) (int, error) {
	p.control.SetWriteDeadline(time.Now().Add(writeLimit))
	return p.Writer.Write(piece)
}
