package client

import (
	"io"
	"sync/atomic"
	"time"
)

// uploadBody is the request body of an upload. net/http may still read it briefly after the response
// has arrived.
type uploadBody struct {
	from io.Reader
	at   int64 // offset in the package
	tell func(int64)

	stall   *time.Timer // cancels the request unless a read resets it
	stalled atomic.Bool
	sent    atomic.Int64
}

func (o *uploadBody) Read(b []byte) (int, error) {
	n, err := o.from.Read(b)
	sent := o.sent.Add(int64(n))
	if o.tell != nil {
		o.tell(o.at + sent)
	}
	if err != nil {
		o.stall.Stop() // only the response is outstanding now
		return n, err
	}
	o.stall.Reset(stallLimit)
	return n, nil
}
