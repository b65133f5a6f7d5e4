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

// anonymousTimeout is how long, during a drain, a client without a login has to finish a handshake, header or
// body, counted from its first byte. Such a connection cannot be handed over, but a slow client must not
// block the drain. The same timeout applies to reading a response.
const anonymousTimeout = time.Second

// loggedInTimeout is how long a logged-in client has to finish sending its request body, counted from the
// start of the drain. By then the handler has refused the request and sent its response.
const loggedInTimeout = 3 * time.Second

// connection is a client connection with the state that a drain needs.
type connection struct {
	net.Conn
	conns   *connections
	from    netip.Prefix
	turn    bool          // holds one of the limited handshake slots (see turns); used only by the serving goroutine
	evicted chan struct{} // closed when the connection is evicted

	// conns.mu guards the fields below.
	accepted   time.Time
	lastRead   time.Time // when the last byte arrived
	state      http.ConnState
	since      time.Time     // when state was entered
	loggedIn   bool          // the client has authenticated
	setupTime  time.Duration // how long the server waited for its handshake and first header
	backToBack bool          // the current request quickly followed the previous one

	reading      bool
	began        time.Time // when the first byte in this state arrived, moved later by time spent in the server; zero if none
	paused       time.Time // when the last read returned
	bodyPending  bool      // part of the request body has not arrived yet
	writing      time.Time // start of the pending write; zero if none
	readDeadline time.Time // as set by http.Server
	handedOver   bool      // nothing was read yet, and the connection is reserved for the next server
}

// errHandedOver ends the handshake of a connection that is handed to the next server.
var errHandedOver = errors.New("the connection is handed over to the next server")

// errCrowded ends the handshake of a connection that waited too long for a handshake slot.
var errCrowded = errors.New("too many concurrent handshakes")

func (c *connection) Read(p []byte) (int, error) {
	c.endTurn()
	if !c.startRead() {
		return 0, errHandedOver
	}
	size, err := c.Conn.Read(p)
	if c.endRead(size) && !c.takeTurn() {
		return 0, errCrowded
	}
	return size, err
}

// endRead records a read of size bytes. It reports whether the caller must take a handshake slot (see turns)
// before processing them.
func (c *connection) endRead(size int) bool {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	c.reading, c.paused = false, time.Now()
	if size > 0 {
		c.lastRead = c.paused
		if c.began.IsZero() {
			c.began = c.lastRead
		}
		if c.handedOver { // too late to hand over: this server has consumed bytes
			c.handedOver = false
			c.Conn.SetReadDeadline(c.readDeadline)
		}
	}
	return size > 0 && c.handshaking()
}

// startRead records the start of a read. It returns false if the connection is handed over.
func (c *connection) startRead() bool {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	if !c.began.IsZero() {
		c.began = c.began.Add(time.Since(c.paused)) // do not count time spent waiting for a handshake slot or a CPU against the client
	}
	c.reading = !c.handedOver
	return c.reading
}

func (c *connection) Write(p []byte) (int, error) {
	c.endTurn()
	if !c.startWrite() {
		return 0, errHandedOver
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
	return !c.handedOver
}

// SetReadDeadline only records t for a connection that is handed over, so that its pending read still fails
// at once.
func (c *connection) SetReadDeadline(t time.Time) error {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	if c.readDeadline = t; c.handedOver {
		return nil
	}
	return c.Conn.SetReadDeadline(t)
}

func (c *connection) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// Close closes the connection, unless it is handed over. It is called once all written data has reached the
// kernel.
func (c *connection) Close() error {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	if c.handedOver {
		return nil
	}
	delete(c.conns.all, c)
	return c.Conn.Close()
}

// received reports whether any byte has arrived.
func (c *connection) received() bool { return c.lastRead.After(c.accepted) }

// receiving reports whether any bytes have arrived since the connection became idle.
func (c *connection) receiving() bool { return c.state == http.StateIdle && c.lastRead.After(c.since) }

// stalled reports whether the server is waiting only for the client of c, and that client's timeout has
// passed. The caller holds conns.mu.
func (c *connection) stalled(now time.Time) bool {
	switch {
	case c.loggedIn:
		return c.stalledLoggedIn(now)
	case !c.writing.IsZero():
		return now.Sub(c.writing) >= anonymousTimeout+c.conns.slack()
	case c.state == http.StateActive:
		return c.bodyPending && c.reading && c.conns.late(c.since, now)
	}
	return c.reading && !c.began.IsZero() && c.conns.late(c.began, now)
}

// stalledLoggedIn is the variant of stalled for a logged-in client, which is allowed to read a response
// slowly. The caller holds conns.mu.
func (c *connection) stalledLoggedIn(now time.Time) bool {
	expired := func(since time.Time, limit time.Duration) bool {
		return now.Sub(since) >= limit && now.Sub(c.conns.drainStart) >= limit
	}
	switch {
	case !c.writing.IsZero():
		return false
	case c.state == http.StateActive:
		return c.bodyPending && c.reading && expired(c.since, loggedInTimeout)
	}
	return c.reading && !c.began.IsZero() && expired(c.began, anonymousTimeout+c.conns.slack())
}

// connKey is the context key for a request's connection.
type connKey struct{}

// withConn is the ConnContext hook of http.Server. outer is the TLS connection that wraps a *connection.
func withConn(ctx context.Context, outer net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, unwrap(outer))
}

// unwrap returns the *connection inside a TLS connection, or nil.
func unwrap(outer net.Conn) *connection {
	around, ok := outer.(interface{ NetConn() net.Conn })
	if !ok {
		return nil
	}
	c, _ := around.NetConn().(*connection)
	return c
}

// LoggedIn marks the connection of the request in ctx as authenticated. A drain waits longer for such a
// connection, and connection limits evict it last. LoggedIn does nothing for a request that did not come
// through a Server.
func LoggedIn(ctx context.Context) {
	if c, _ := ctx.Value(connKey{}).(*connection); c != nil {
		c.conns.mu.Lock()
		defer c.conns.mu.Unlock()
		c.logIn()
	}
}

// logIn marks c as authenticated. During a drain it also records the longest connection setup time of any
// authenticated client. The caller holds conns.mu.
func (c *connection) logIn() {
	if !c.loggedIn && !c.conns.drainStart.IsZero() {
		c.conns.slowest = max(c.conns.slowest, c.setupTime)
	}
	c.loggedIn = true
}

// trackBody returns a copy of r whose body notifies c at EOF. The original must stay unchanged: http.Server
// checks it for an unread body, and then delays the close so that the client receives the response.
func (c *connection) trackBody(r *http.Request) *http.Request {
	if r.Body == nil || r.Body == http.NoBody {
		return r
	}
	c.setBodyPending(true)
	r = r.WithContext(r.Context())
	r.Body = trackedBody{r.Body, c}
	return r
}

func (c *connection) setBodyPending(bodyPending bool) {
	c.conns.mu.Lock()
	defer c.conns.mu.Unlock()
	c.bodyPending = bodyPending
}

// trackedBody is a request body that clears bodyPending at EOF.
type trackedBody struct {
	io.ReadCloser
	conn *connection
}

func (b trackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.conn.setBodyPending(false)
	}
	return n, err
}
