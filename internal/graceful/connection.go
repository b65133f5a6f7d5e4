package graceful

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"time"
)

// partialLimit is how long a client without a login has, from its first byte, for all of a
// handshake, a header or a body while the server leaves: it can be left to nobody else, but
// whoever drips must not hold up a drain. As long has one that takes its answer slowly.
const partialLimit = time.Second

// knownLimit is the same for a body on a connection on which somebody has logged in, from when
// the server began to leave. The handler has refused it by then, and the answer is out.
const knownLimit = 3 * time.Second

// connection is one that a client has made.
type connection struct {
	net.Conn
	conns *connections
	from  netip.Prefix
	turn  bool          // to calculate; for the goroutine that serves it
	gone  chan struct{} // closed when it was closed for another one

	// Held for what follows: conns.mu.
	accepted time.Time
	lastRead time.Time // of a byte
	state    http.ConnState
	since    time.Time     // of the state
	loggedIn bool          // whoever sends is known
	opening  time.Duration // how long the server waited for its handshake and first header
	brisk    bool          // it did not rest before the request that is on it

	reading bool
	began   time.Time // the first byte since then, plus the time that the server has taken; zero: there was none
	paused  time.Time // when the last read returned
	owes    bool      // a request of which a part has yet to come
	writing time.Time // since when the client is to take some bytes; zero: it has
	limit   time.Time // for reading, as http.Server wants it
	left    bool      // nothing was read from it, and nothing will be: it is for the next server
}

// errLeft ends the handshake of a connection that is left to the next server.
var errLeft = errors.New("it is for the next server")

// errCrowded ends the handshake of a connection that had no turn in time.
var errCrowded = errors.New("too many others have begun a connection")

func (c *connection) Read(p []byte) (int, error) {
	c.endTurn()
	if !c.startRead() {
		return 0, errLeft
	}
	size, err := c.Conn.Read(p)
	if c.endRead(size) && !c.takeTurn() {
		return 0, errCrowded
	}
	return size, err
}

// endRead notes what has come, and reports whether a new connection is to be served by that.
func (c *connection) endRead(size int) bool {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	c.reading, c.paused = false, time.Now()
	if size > 0 {
		c.lastRead = c.paused
		if c.began.IsZero() {
			c.began = c.lastRead
		}
		if c.left { // too late: it has begun to speak to this one
			c.left = false
			c.Conn.SetReadDeadline(c.limit)
		}
	}
	return size > 0 && c.begins()
}

// startRead is false for one that must not be read from.
func (c *connection) startRead() bool {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	if !c.began.IsZero() {
		c.began = c.began.Add(time.Since(c.paused)) // a wait for a turn or a processor is not the client's time
	}
	c.reading = !c.left
	return c.reading
}

func (c *connection) Write(p []byte) (int, error) {
	c.endTurn()
	if !c.startWrite() {
		return 0, errLeft
	}
	size, err := c.Conn.Write(p)
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	c.writing = time.Time{}
	return size, err
}

func (c *connection) startWrite() bool {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	c.writing = time.Now()
	return !c.left
}

// SetReadDeadline is not heeded for one that is left: its reading ends at once.
func (c *connection) SetReadDeadline(t time.Time) error {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	if c.limit = t; c.left {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

func (c *connection) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// Close is called when all that was written is with the kernel. One that is left
// stays open.
func (c *connection) Close() error {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	if c.left {
		return nil
	}
	delete(c.conns.all, c)
	return c.Conn.Close()
}

// received reports whether a byte has come.
func (c *connection) received() bool { return c.lastRead.After(c.accepted) }

// receiving reports whether bytes came since the connection became idle.
func (c *connection) receiving() bool { return c.state == http.StateIdle && c.lastRead.After(c.since) }

// stalled reports whether all waits for a client that has had its time. Held: conns.mu.
func (c *connection) stalled(now time.Time) bool {
	switch {
	case c.loggedIn:
		return c.overdue(now)
	case !c.writing.IsZero():
		return now.Sub(c.writing) >= partialLimit+c.conns.slack()
	case c.state == http.StateActive:
		return c.owes && c.reading && c.conns.late(c.since, now)
	}
	return c.reading && !c.began.IsZero() && c.conns.late(c.began, now)
}

// overdue is stalled for one on which somebody has logged in, who may take an answer slowly.
// Held: conns.mu.
func (c *connection) overdue(now time.Time) bool {
	had := func(since time.Time, limit time.Duration) bool {
		return now.Sub(since) >= limit && now.Sub(c.conns.lame) >= limit
	}
	switch {
	case !c.writing.IsZero():
		return false
	case c.state == http.StateActive:
		return c.owes && c.reading && had(c.since, knownLimit)
	}
	return c.reading && !c.began.IsZero() && had(c.began, partialLimit+c.conns.slack())
}

// senderKey is the connection that a request came on.
type senderKey struct{}

// withSender is http.Server's hook: outer is the TLS connection around one of ours.
func withSender(ctx context.Context, outer net.Conn) context.Context {
	return context.WithValue(ctx, senderKey{}, inner(outer))
}

// inner is the connection of ours in a TLS connection, or nil.
func inner(outer net.Conn) *connection {
	around, ok := outer.(interface{ NetConn() net.Conn })
	if !ok {
		return nil
	}
	c, _ := around.NetConn().(*connection)
	return c
}

// LoggedIn is called by a handler that has found out who sent the request of ctx: their
// connection is waited for in a drain, and stays when there are too many. A request that
// came on no connection of a Server is fine.
func LoggedIn(ctx context.Context) {
	if c, _ := ctx.Value(senderKey{}).(*connection); c != nil {
		c.conns.mu.Lock()
		defer c.conns.mu.Unlock()
		c.logIn()
	}
}

// logIn marks c as known. During a drain its pace also shows how slow real clients are. Held: conns.mu.
func (c *connection) logIn() {
	if !c.loggedIn && !c.conns.lame.IsZero() {
		c.conns.slowest = max(c.conns.slowest, c.opening)
	}
	c.loggedIn = true
}

// follow returns r with a body that has c know when all of it has come. http.Server looks at
// its own request for a body that nobody has read: it then waits before it hangs up, so that
// the client gets the answer.
func (c *connection) follow(r *http.Request) *http.Request {
	if r.Body == nil || r.Body == http.NoBody {
		return r
	}
	c.setOwes(true)
	r = r.WithContext(r.Context())
	r.Body = incoming{r.Body, c}
	return r
}

func (c *connection) setOwes(owes bool) {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	c.owes = owes
}

// incoming is the body of a request on its way.
type incoming struct {
	io.ReadCloser
	conn *connection
}

func (b incoming) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.conn.setOwes(false)
	}
	return n, err
}
