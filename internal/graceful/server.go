package graceful

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/http"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

const (
	headerTimeout = 10 * time.Second // for a TLS handshake, and for a request's header
	idleTimeout   = 2 * time.Minute  // between two requests on a connection
	headerSize    = 64 << 10         // bytes
	pollInterval  = 2 * time.Millisecond
)

// Handler answers the requests of a server.
type Handler interface {
	http.Handler
	// SetDraining is called when a drain starts and when it is cancelled. During a drain, every response must
	// close its connection.
	SetDraining(draining bool)
}

// Server is an HTTPS server on a listener that it does not own. It supports only HTTP/1.1, because HTTP/2
// would delay a drain.
//
// To stop it without losing a request, call LameDuck, Quiet, Park, and then Leave or Shutdown. Before the
// last step, Unpark and Recover undo the earlier ones.
type Server struct {
	handler  Handler
	http     *http.Server
	listener *listener
	conns    *connections
}

// NewServer returns a server for l, which may be inherited and is never closed by the server. The connections
// in left, handed over by the previous server, are served first. conf needs a certificate.
func NewServer(l net.Listener, left []net.Conn, conf *tls.Config, h Handler, log *slog.Logger) (*Server, error) {
	tcp, ok := l.(deadliner)
	if !ok {
		return nil, fmt.Errorf("serve the API on %s: its Accept cannot be interrupted", l.Addr())
	}
	refused := &tally{log: log, message: "client connections were closed because there were too many; logged-in clients are closed last"}
	s := &Server{handler: h, conns: newConnections(limitsFor(descriptors()), refused)}
	var err error
	if s.listener, err = newListener(tcp, left, s.conns); err != nil {
		return nil, fmt.Errorf("serve the API on %s: %w", l.Addr(), err)
	}
	conf = conf.Clone()
	conf.NextProtos = []string{"http/1.1"}
	s.http = &http.Server{
		Handler: http.HandlerFunc(s.serve), TLSConfig: conf, ConnState: s.conns.onStateChange, ConnContext: withConn,
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: headerSize,
		Protocols: new(http.Protocols),
		ErrorLog:  slog.NewLogLogger(log.Handler(), slog.LevelDebug), // errors caused by clients
	}
	s.http.Protocols.SetHTTP1(true)
	return s, nil
}

// Tolerate makes a drain wait longer for slow clients. It is for tests, whose clients may be starved of CPU
// for more than a second.
func (s *Server) Tolerate(grace time.Duration) {
	s.conns.mu.Lock()
	defer s.conns.mu.Unlock()
	s.conns.grace = grace
}

// Connections returns the number of open client connections.
func (s *Server) Connections() int { return s.conns.count(func(*connection) bool { return true }) }

// Serve accepts until Shutdown, and then returns nil.
func (s *Server) Serve() error {
	err := s.http.Serve(tls.NewListener(s.listener, s.http.TLSConfig))
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve the API: %w", err)
}

// serve tracks the request body and calls the handler.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if c, _ := r.Context().Value(connKey{}).(*connection); c != nil {
		r = c.trackBody(r)
		if s.conns.shouldClose(c) {
			w.Header().Set("Connection", "close")
		}
	}
	s.handler.ServeHTTP(w, r)
}

// LeavingSoon sets whether a drain is near. While it is, responses close the connections of clients that
// pause between requests, so that the drain has fewer connections to wait for.
func (s *Server) LeavingSoon(soon bool) { s.conns.setDrainSoon(soon) }

// LameDuck starts a drain: the server keeps serving, but each response closes its connection. It is
// idempotent.
func (s *Server) LameDuck() {
	s.handler.SetDraining(true)
	s.conns.setDrainStart(time.Now()) // after SetDraining, so that every request still in progress gets a response that closes its connection
}

// Recover undoes LameDuck.
func (s *Server) Recover() {
	s.handler.SetDraining(false)
	s.conns.setDrainStart(time.Time{})
}

// Quiet waits until every connection that was open at LameDuck has been told to reconnect or has been idle
// for long enough. If ctx ends first, the error gives the number of remaining connections.
func (s *Server) Quiet(ctx context.Context) error {
	left, err := waitForZero(ctx, s.conns.unnotified)
	if err != nil {
		return fmt.Errorf("drain: %d connections have not been asked to reconnect: %w", left, err)
	}
	return nil
}

// Park stops accepting and waits for the accept loop to stop. The kernel queues new connections. It is
// idempotent.
func (s *Server) Park() error {
	err := s.listener.park()
	s.conns.setParked(time.Now())
	return err
}

// Unpark undoes Park.
func (s *Server) Unpark() error {
	s.conns.setParked(time.Time{})
	return s.listener.unpark()
}

// Shutdown parks the server, waits for requests in flight, including the first requests of newly accepted
// connections, and closes the connections. If ctx ends first, the error gives the number of connections that
// were cut. The listener stays open.
func (s *Server) Shutdown(ctx context.Context) error {
	s.LameDuck()
	return s.finishShutdown(ctx, s.Park())
}

// Leave is like Shutdown, but returns the connections that have sent nothing, to be passed to NewServer. It
// first waits briefly for their requests, because an older binary cannot take over connections. The
// connections are valid even if the error is not nil.
func (s *Server) Leave(ctx context.Context) ([]net.Conn, error) {
	s.LameDuck()
	err := s.Park()
	left := s.listener.takeLeft()
	soon, cancel := context.WithTimeout(ctx, silentTimeout)
	defer cancel()
	waitForZero(soon, s.conns.inFlight) // finishShutdown waits for the rest
	s.conns.handOver()
	err = s.finishShutdown(ctx, err)
	return append(left, s.conns.takeLeft()...), err
}

// Progressing returns a context for Leave that also ends when the number of requests in flight has not fallen
// for the given duration. Call it after Park. A busy server can then finish its work, and a stuck request
// delays the server by at most that duration.
func (s *Server) Progressing(ctx context.Context, pause time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		fewest, since := math.MaxInt, time.Now()
		for tick := time.Tick(pause / 40); time.Since(since) < pause; {
			if left := s.conns.inFlight(time.Now()); left < fewest {
				fewest, since = left, time.Now()
			}
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}

// finishShutdown is the part of Shutdown that follows Park. err is Park's result.
func (s *Server) finishShutdown(ctx context.Context, err error) error {
	left, late := waitForZero(ctx, s.conns.inFlight)
	if late != nil {
		late = fmt.Errorf("shut down the API: %d connections were cut: %w", left, late)
	}
	// http.Server closes the listener only if Serve has registered it. Close it here, or a late Serve could
	// close it while the next server uses the socket.
	return errors.Join(err, late, s.http.Close(), s.listener.Close())
}

// waitForZero polls count until it returns 0. It polls faster at first, because most requests end within a
// millisecond or two and new connections may be waiting.
func waitForZero(ctx context.Context, count func(time.Time) int) (left int, err error) {
	for pause := pollInterval / 8; ; pause = min(pause+pause/4, pollInterval) {
		if left = count(time.Now()); left == 0 {
			return 0, nil
		}
		if !sleep.For(ctx, pause) {
			return left, ctx.Err()
		}
	}
}
