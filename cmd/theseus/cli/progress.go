package cli

import (
	"fmt"
	"io"
	"sync"

	"github.com/theseusd/theseus/cmd/theseus/table"
)

// Progress is a reader that reports transfer progress: as one redrawn line on a terminal, or else as a line
// for every 10%.
type Progress struct {
	from   io.Reader
	size   int64 // in bytes; -1: not known
	to     io.Writer
	redraw bool
	then   string // message for when everything is sent

	mu    sync.Mutex // net/http may still read after the response
	sent  int64
	shown int64
	whole bool // everything was sent
	ended bool
}

func (p *Progress) Read(b []byte) (int, error) {
	n, err := p.from.Read(b)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reached(p.sent + int64(n))
	if err == io.EOF {
		p.all()
	}
	return n, err
}

// Progress returns a reader that shows an upload's progress. Once everything is sent, the reader prints the
// message passed as "then".
func (a *App) Progress(from io.Reader, size int64, then string) *Progress {
	return &Progress{from: from, size: size, to: a.Stderr, redraw: a.ErrTerminal, then: then}
}

// At sets the number of bytes sent, which may decrease after a reconnect.
func (p *Progress) At(sent int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reached(sent)
	if sent == p.size {
		p.all()
	}
}

// Received sets the number of bytes downloaded.
func (p *Progress) Received(have int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent = have
	if step := p.step(); step > p.shown {
		p.shown = step
		p.draw(fmt.Sprintf("received %3d %% of %s", 100*have/p.size, table.Size(p.size)))
	}
}

// Cut reports a broken connection.
func (p *Progress) Cut(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.whole = false
	p.keep(fmt.Sprintf("resuming the upload: %v", err))
}

// Sent returns the number of bytes sent.
func (p *Progress) Sent() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent
}

// Whole reports whether everything was sent.
func (p *Progress) Whole() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.whole
}

// Waiting reports why the upload stands still.
func (p *Progress) Waiting(why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.keep("waiting: " + why)
	}
}

// keep prints a line that is not redrawn.
func (p *Progress) keep(line string) {
	p.draw(table.Printable(line))
	if p.redraw {
		fmt.Fprintln(p.to)
	}
}

// reached records the bytes sent, and redraws the progress if needed. The caller holds mu, as it does for
// p.all.
func (p *Progress) reached(sent int64) {
	p.sent = sent
	if step := p.step(); !p.ended && step > p.shown {
		p.shown = step
		p.draw(p.line())
	}
}

func (p *Progress) all() {
	if !p.ended && !p.whole {
		p.whole = true
		p.draw(fmt.Sprintf("sent %s; %s", table.Size(p.sent), p.then))
	}
}

// step returns the progress in coarse steps. New output is printed only when the step increases.
func (p *Progress) step() int64 {
	parts := int64(10)
	if p.redraw {
		parts = 100
	}
	if p.size > 0 {
		return p.sent * parts / p.size
	}
	const unknown = 64 << 20
	return p.sent * parts / 10 / unknown
}

func (p *Progress) line() string {
	if p.size > 0 {
		return fmt.Sprintf("sent %3d %% of %s", 100*p.sent/p.size, table.Size(p.size))
	}
	return "sent " + table.Size(p.sent)
}

func (p *Progress) draw(line string) {
	if p.redraw {
		fmt.Fprint(p.to, "\r\x1b[K", line)
		return
	}
	fmt.Fprintln(p.to, line)
}

// End clears the progress line and stops further output.
func (p *Progress) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	if p.redraw {
		fmt.Fprint(p.to, "\r\x1b[K")
	}
}
