package lab

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// RequestLimit is the timeout of a request.
const RequestLimit = 15 * time.Second

// maxBehind caps the delay that a client makes up for by sending faster.
const maxBehind = time.Second

// keptFailures is how many failures a client keeps in detail.
const keptFailures = 20

// Client sends requests to one member at a steady pace and records the results. It never retries. It opens a
// new connection only if Fresh is set or the last response announced a close.
type Client struct {
	Name   string
	Addr   string
	CA     *x509.CertPool
	Fresh  bool          // a new connection for every request
	Pace   time.Duration // average interval between request starts; 0: no delay
	Next   func(n int) Request
	Writes func(n int) bool            // whether request n writes; nil: none does
	Accept func(n int, a Answer) error // validates the response to request n

	conn *Conn

	mu        sync.Mutex // guards the fields below
	t         Tally
	lastWrite time.Time
}

// Tally summarizes a client's requests.
type Tally struct {
	Client   string
	Addr     string
	Requests int
	Failed   int
	Unsent   int           // failed requests that were never sent
	Failures []Failure     // the first keptFailures failures
	First    time.Time     // start of the first request
	Last     time.Time     // time of the last successful response, or First
	Gap      time.Duration // longest time without a successful response
	Stall    time.Duration // the longest time without an acknowledged write
	Slowest  time.Duration // the longest response time
	Dials    int
}

// Failure is a request that did not get the expected response.
type Failure struct {
	At     time.Time
	Client string
	What   string
}

func (f Failure) String() string {
	return fmt.Sprintf("%s %s: %s", f.At.Format("15:04:05.000"), f.Client, f.What)
}

// Run sends requests until ctx ends, and finishes the one in flight.
func (c *Client) Run(ctx context.Context) {
	defer c.hangUp()
	wait := c.pacer(ctx)
	c.begin()
	for n := 0; ctx.Err() == nil; n++ {
		start := time.Now()
		c.note(n, start, c.once(n))
		wait()
	}
}

// pacer returns a function that waits until the next request is due. A late client sends without delay to
// catch up, by at most maxBehind.
func (c *Client) pacer(ctx context.Context) (wait func()) {
	next := time.Now()
	return func() {
		next = next.Add(c.Pace)
		if c.Pace == 0 {
			return
		}
		if behind := time.Since(next); behind > maxBehind {
			next = next.Add(behind - maxBehind)
		}
		sleep.For(ctx, time.Until(next))
	}
}

// Tally returns a copy of the results so far.
func (c *Client) Tally() Tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.t
	t.Failures = append([]Failure(nil), c.t.Failures...)
	return t
}

func (c *Client) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.t = Tally{Client: c.Name, Addr: c.Addr, First: now, Last: now}
	c.lastWrite = now
}

func (c *Client) once(n int) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), RequestLimit, fmt.Errorf("no answer within %s", RequestLimit))
	defer cancel()
	if err := c.dial(ctx); err != nil {
		return fmt.Errorf("connect: %w: %w", errUnsent, err)
	}
	a, err := c.conn.Do(ctx, c.Next(n))
	if err != nil || c.Fresh || a.Close {
		c.hangUp()
	}
	if err != nil {
		return err
	}
	return c.Accept(n, a)
}

func (c *Client) dial(ctx context.Context) (err error) {
	if c.conn != nil {
		return nil
	}
	c.conn, err = Dial(ctx, c.Addr, c.CA)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Dials++
	return err
}

func (c *Client) hangUp() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// note counts request n, which began at start.
func (c *Client) note(n int, start time.Time, err error) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.Requests++
	c.t.Slowest = max(c.t.Slowest, now.Sub(start))
	c.t.Gap = max(c.t.Gap, now.Sub(c.t.Last))
	writes := c.Writes != nil && c.Writes(n)
	if writes {
		c.t.Stall = max(c.t.Stall, now.Sub(c.lastWrite))
	}
	if err != nil {
		c.fail(now, err)
		return
	}
	c.t.Last = now
	if writes {
		c.lastWrite = now
	}
}

// fail counts a failure. The caller holds mu.
func (c *Client) fail(now time.Time, err error) {
	if errors.Is(err, errUnsent) {
		c.t.Unsent++
	}
	if c.t.Failed++; c.t.Failed <= keptFailures {
		c.t.Failures = append(c.t.Failures, Failure{At: now, Client: c.Name, What: err.Error()})
	}
}

// Rate returns the requests per second, from the first request to the last response.
func (t Tally) Rate() float64 {
	seconds := t.Last.Sub(t.First).Seconds()
	if seconds <= 0 {
		return 0
	}
	return float64(t.Requests) / seconds
}
