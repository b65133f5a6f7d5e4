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
)

const (
	headerLimit = 10 * time.Second // for a TLS handshake, and for a request's header
	idleLimit   = 2 * time.Minute  // between two requests on a connection
	headerSize  = 64 << 10         // bytes
	lookEvery   = 2 * time.Millisecond
)

// Handler answers the requests of a server.
type Handler interface {
	http.Handler
	// SetDraining is called when the server is about to leave, and when it stays after
	// all. While it drains, every answer has to end its connection.
	SetDraining(draining bool)
}

// Server is an HTTPS server around a handler and a listener that it does not own.
// It speaks HTTP/1.1 only: HTTP/2 would hold a drain up.
//
// It is left in this order, and no request is lost: LameDuck, Quiet, Park,
// Leave or Shutdown. Until then all of it can be undone: Unpark, Recover.
type Server struct {
	handler  Handler
	http     *http.Server
	listener *listener
	conns    *connections
}

// NewServer makes a server on a listener, which may be inherited and stays the
// caller's: it is never closed here. Left are the connections that the server
// before has left: they are served first. conf needs a certificate.
func NewServer(l net.Listener, left []net.Conn, conf *tls.Config, h Handler, log *slog.Logger) (*Server, error) {
	tcp, ok := l.(deadliner)
	if !ok {
		return nil, fmt.Errorf("serve the API on %s: its Accept cannot be interrupted", l.Addr())
	}
	refused := &tally{log: log, say: "connections of clients were closed because there were too many; those with a login stay"}
	s := &Server{handler: h, conns: newConnections(limitsFor(descriptors()), refused)}
	var err error
	if s.listener, err = newListener(tcp, left, s.conns); err != nil {
		return nil, fmt.Errorf("serve the API on %s: %w", l.Addr(), err)
	}
	conf = conf.Clone()
	conf.NextProtos = []string{"http/1.1"}
	s.http = &http.Server{
		Handler: http.HandlerFunc(s.serve), TLSConfig: conf, ConnState: s.conns.follow, ConnContext: withSender,
		ReadHeaderTimeout: headerLimit, IdleTimeout: idleLimit, MaxHeaderBytes: headerSize,
		Protocols: new(http.Protocols),
		ErrorLog:  slog.NewLogLogger(log.Handler(), slog.LevelDebug), // what clients do to us
	}
	s.http.Protocols.SetHTTP1(true)
	return s, nil
}

// Tolerate makes a drain wait longer for slow clients. It is for tests, whose clients may get
// no processor for more than a second.
func (s *Server) Tolerate(grace time.Duration) {
	s.conns.mu.Lock()
	defer s.conns.mu.Unlock()
	s.conns.grace = grace
}

// Connections is how many clients have open.
func (s *Server) Connections() int { return s.conns.count(func(*connection) bool { return true }) }

// Serve accepts until Shutdown, and then returns nil.
func (s *Server) Serve() error {
	err := s.http.Serve(tls.NewListener(s.listener, s.http.TLSConfig))
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return fmt.Errorf("serve the API: %w", err)
}

// serve has the connection know how much of the request has come.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if c, _ := r.Context().Value(senderKey{}).(*connection); c != nil {
		r = c.follow(r)
		if s.conns.parts(c) {
			w.Header().Set("Connection", "close")
		}
	}
	s.handler.ServeHTTP(w, r)
}

// LeavingSoon says that a drain is near, or that it is not any more. Clients that rest between
// their requests are asked to come back on new connections from now on, so that the drain has
// few to wait for.
func (s *Server) LeavingSoon(soon bool) { s.conns.setSoon(soon) }

// LameDuck keeps serving, but the handler ends each connection with its next
// answer. It may be called again.
func (s *Server) LameDuck() {
	s.handler.SetDraining(true)
	s.conns.setLame(time.Now()) // after: what is not idle by then learns of it
}

// Recover undoes LameDuck.
func (s *Server) Recover() {
	s.handler.SetDraining(false)
	s.conns.setLame(time.Time{})
}

// Quiet returns when every connection that was open at LameDuck has been told
// to come back, or has been idle for so long that it is not waited for. Its
// error, when ctx ends before, says how many had not.
func (s *Server) Quiet(ctx context.Context) error {
	left, err := settle(ctx, s.conns.unaware)
	if err != nil {
		return fmt.Errorf("drain: %d connections have not been asked to reconnect: %w", left, err)
	}
	return nil
}

// Park stops accepting and returns when nothing more is accepted; the kernel
// queues new connections. It may be called again.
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

// Shutdown parks, waits for every request in flight, those that are about to
// arrive on connections just accepted included, and closes the connections. Its
// error, when ctx ends before, says how many requests were cut. The listener
// stays open.
func (s *Server) Shutdown(ctx context.Context) error {
	s.LameDuck()
	return s.end(ctx, s.Park())
}

// Leave is Shutdown for whoever serves on the listener next: connections from which
// nothing was read are answered, for NewServer. They are waited for all the same: an
// image of an earlier build does not know what to do with them. An error does not
// make them worth less.
func (s *Server) Leave(ctx context.Context) ([]net.Conn, error) {
	s.LameDuck()
	err := s.Park()
	left := s.listener.takeLeft()
	soon, cancel := context.WithTimeout(ctx, silentLimit)
	defer cancel()
	settle(soon, s.conns.inFlight) // end waits for what is left of them
	s.conns.leave()
	err = s.end(ctx, err)
	return append(left, s.conns.takeLeft()...), err
}

// Progressing returns a context for Leave that also ends when the number of requests in flight has
// not fallen for pause. Call it after Park. A busy server then finishes its work, and a stuck request
// delays it by no more than pause.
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

// end is all of Shutdown behind the parking, which ended with err.
func (s *Server) end(ctx context.Context, err error) error {
	left, late := settle(ctx, s.conns.inFlight)
	if late != nil {
		late = fmt.Errorf("shut the API down: %d connections were cut: %w", left, late)
	}
	// http.Server closes the listener only if Serve got as far as telling it; were it
	// left to Serve, it could happen when the socket serves somebody else.
	return errors.Join(err, late, s.http.Close(), s.listener.Close())
}

// settle waits until none are left to count. It looks more often at first: most requests end within
// a millisecond or two, and new connections may be waiting.
func settle(ctx context.Context, count func(time.Time) int) (left int, err error) {
	for pause := lookEvery / 8; ; pause = min(pause+pause/4, lookEvery) {
		if left = count(time.Now()); left == 0 {
			return 0, nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return left, ctx.Err()
		}
	}
}
