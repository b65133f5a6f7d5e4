package catalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// idleReader reads a response body with an idle timeout but no overall one.
type idleReader struct {
	io.ReadCloser
	outer  context.Context // the caller's
	call   context.Context // the request's, ended by cancel
	cancel context.CancelCauseFunc
	timer  *time.Timer
	idle   time.Duration
	file   string
}

func newIdleReader(outer, call context.Context, cancel context.CancelCauseFunc, body io.ReadCloser, file string, idle time.Duration) *idleReader {
	p := &idleReader{ReadCloser: body, outer: outer, call: call, cancel: cancel, idle: idle, file: file}
	p.timer = time.AfterFunc(idle, func() { cancel(fmt.Errorf("no data for %s", idle)) })
	p.timer.Stop()
	return p
}

func (p *idleReader) Read(b []byte) (int, error) {
	p.timer.Reset(p.idle) // time between reads does not count
	n, err := p.ReadCloser.Read(b)
	p.timer.Stop()
	if err == nil || errors.Is(err, io.EOF) {
		return n, err
	}
	if cause := context.Cause(p.call); cause != nil {
		err = cause
	}
	return n, connectionError(p.outer, p.file, err)
}

func (p *idleReader) Close() error {
	p.timer.Stop()
	p.cancel(nil)
	return p.ReadCloser.Close()
}
