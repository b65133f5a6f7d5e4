package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	profile        = "chaos"
	keys           = 4                     // params that all clients write and read
	pace           = 75 * time.Millisecond // pause between requests, to leave CPU for other clusters
	staleReadConns = 4
	staleReader    = maxSize         // client ID of prepareStaleReads in the history
	requestTimeout = 4 * time.Second // request timeout
	paths          = "/api/v3/profiles/" + profile + "/params"
)

// load is a set of clients that write and read one profile's params, and their history.
type load struct {
	c     *lab.Cluster
	began time.Time
	stop  context.CancelFunc
	done  sync.WaitGroup

	mu  sync.Mutex // guards the fields below
	ops []operation
}

// startLoad starts a client for every member. Each value is written once.
func startLoad(ctx context.Context, c *lab.Cluster, seed uint64) (*load, error) {
	if err := c.CreateProfile(ctx, c.Members[0], profile); err != nil {
		return nil, err
	}
	l := &load{c: c, began: time.Now()}
	ctx, l.stop = context.WithCancel(ctx)
	for i, m := range c.Members {
		cl := &client{load: l, id: i, m: m, random: rand.New(rand.NewPCG(seed, uint64(i)))}
		l.done.Go(func() { cl.run(ctx) })
	}
	return l, nil
}

// end stops the clients and returns their history.
func (l *load) end() []operation {
	l.stop()
	l.done.Wait()
	return l.ops
}

func (l *load) note(o ...operation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ops = append(l.ops, o...)
}

// prepareStaleReads checks that a former leader does not answer from stale state. It opens connections to m
// before m is frozen. The returned function ask sends a consistent read over each, which m receives as soon
// as it resumes. ask returns another function, which records the responses.
func (l *load) prepareStaleReads(ctx context.Context, m *lab.Member) (ask func() (awaitResponses func())) {
	var conns []*lab.Conn
	for range staleReadConns {
		if conn, err := lab.Dial(ctx, m.API, l.c.CA); err == nil {
			conns = append(conns, conn)
		}
	}
	return func() func() {
		var done sync.WaitGroup
		for _, conn := range conns {
			c := &client{load: l, id: staleReader, m: m, conn: conn}
			done.Go(func() {
				defer c.hangUp()
				c.read()
			})
		}
		return done.Wait
	}
}

func (l *load) now() int64 { return int64(time.Since(l.began)) }

// client sends its requests one after the other, to one member.
type client struct {
	load   *load
	id     int
	m      *lab.Member
	random *rand.Rand
	conn   *lab.Conn
	sent   int
}

func (c *client) run(ctx context.Context) {
	defer c.hangUp()
	for ctx.Err() == nil {
		if c.random.IntN(2) == 0 {
			c.write(c.random.IntN(keys))
		} else {
			c.read()
		}
		select {
		case <-time.After(pace):
		case <-ctx.Done():
		}
	}
}

// write writes a unique value. An unacknowledged write may have been applied already, or may be applied
// later.
func (c *client) write(key int) {
	c.sent++
	o := operation{client: c.id, write: true, key: key, value: c.sent*10 + c.id + 1, call: c.load.now()}
	path := fmt.Sprintf("%s/%s", paths, param(key))
	a, err := c.do(lab.Text("POST", path, "", fmt.Sprint(o.value)))
	o.back = c.load.now()
	if err == nil && a.Status == http.StatusServiceUnavailable && strings.Contains(string(a.Body), "migrating the data") {
		return // definitely refused, so not written
	}
	o.acked = err == nil && (a.Status == http.StatusOK || a.Status == http.StatusCreated)
	c.load.note(o)
}

// read reads all params, consistently.
func (c *client) read() {
	call := c.load.now()
	a, err := c.do(lab.Request{Method: "GET", Path: paths + "?consistent=true"})
	back := c.load.now()
	var got map[string]int
	if err != nil || a.Status != http.StatusOK || json.Unmarshal(a.Body, &got) != nil {
		return // a failed read proves nothing
	}
	c.load.note(seen(c.id, got, call, back)...)
}

// seen returns one read operation for each key.
func seen(client int, got map[string]int, call, back int64) (ops []operation) {
	for key := range keys {
		ops = append(ops, operation{client: client, key: key, value: got[param(key)], acked: true, call: call, back: back})
	}
	return ops
}

// status returns the upgrade's status from the client's member.
func (c *client) status() (lab.Status, error) {
	var p struct{ Params lab.Status }
	a, err := c.do(lab.Request{Method: "GET", Path: lab.StatusPath})
	if err == nil && a.Status != http.StatusOK {
		err = a.Problem()
	}
	if err == nil {
		err = json.Unmarshal(a.Body, &p)
	}
	return p.Params, err
}

func param(key int) string { return fmt.Sprintf("p%d", key) }

// do sends r once.
func (c *client) do(r lab.Request) (a lab.Answer, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if c.conn == nil {
		if c.conn, err = lab.Dial(ctx, c.m.API, c.load.c.CA); err != nil {
			c.conn = nil
			return a, err
		}
	}
	r.Auth = c.load.c.Auth
	a, err = c.conn.Do(ctx, r)
	if err != nil || a.Close {
		c.hangUp()
	}
	return a, err
}

func (c *client) hangUp() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// last reads every key through every member once more.
func (l *load) last(ctx context.Context) error {
	for i, m := range l.c.Members {
		var got map[string]int
		call := l.now()
		if err := l.c.Get(ctx, m, paths+"?consistent=true", &got); err != nil {
			return fmt.Errorf("read through %s at the end: %w", m.Name, err)
		}
		l.note(seen(i, got, call, l.now())...)
	}
	return nil
}
