package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// quietLimit is the longest time without output.
const quietLimit = 10 * time.Second

// progress passes output on, and says what runs whenever there has been none for quietLimit. It is safe for concurrent use.
type progress struct {
	w     io.Writer
	began time.Time

	mu      sync.Mutex
	quiet   *time.Timer
	ended   bool
	running map[string]bool // groups
	passed  int
}

func startProgress(w io.Writer) *progress {
	p := &progress{w: w, began: time.Now(), running: map[string]bool{}}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.quiet = time.AfterFunc(quietLimit, p.report)
	return p
}

func (p *progress) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.quiet.Reset(quietLimit)
	return p.w.Write(text)
}

func (p *progress) report() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}
	groups := strings.Join(slices.Sorted(maps.Keys(p.running)), " and ")
	fmt.Fprintf(p.w, "....  %s: %d tests have passed; running %s\n", time.Since(p.began).Round(time.Second), p.passed, groups)
	p.quiet.Reset(quietLimit)
}

func (p *progress) beginGroup(group string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running[group] = true
}

func (p *progress) endGroup(group string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.running, group)
}

func (p *progress) countPass() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.passed++
}

func (p *progress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	p.quiet.Stop()
}
