package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// The ports of the floating address.
const (
	WritePort = 5000
	ReadPort  = 5001
)

// queryLimit is the patience of a client with a server that is reachable.
const queryLimit = 2 * time.Minute

// pgClient logs in at the floating address with TLS and a password.
type pgClient struct {
	stack    *PatroniStack
	port     int
	lasting  bool // it keeps its connection until a query fails
	conn     *pgconn.PgConn
	answered atomic.Bool // a server has sent something on the last connection
}

type answeredConn struct {
	net.Conn
	answered *atomic.Bool
}

func (c answeredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, err
}

func (c *pgClient) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.answered.Store(false)
	conn, err := c.stack.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	// Only a probe shows a waiting client that the address has moved.
	probes := net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 100}
	return answeredConn{conn, &c.answered}, conn.(*net.TCPConn).SetKeepAliveConfig(probes)
}

func (c *pgClient) query(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(ctx, queryLimit)
	defer cancel()
	if c.conn == nil {
		config, err := pgconn.ParseConfig(fmt.Sprintf("postgres://shop:%s@%s:%d/postgres?sslmode=verify-full&sslrootcert=%s",
			ShopPassword, floatingIP, c.port, c.stack.shared("pki/ca.pem")))
		if err != nil {
			return err
		}
		config.DialFunc = c.dial
		if c.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
			return err
		}
	}
	err := c.conn.Exec(ctx, sql).Close()
	if err != nil || !c.lasting {
		c.close(ctx)
	}
	return err
}

func (c *pgClient) close(ctx context.Context) {
	if c.conn != nil {
		c.conn.Close(ctx)
		c.conn = nil
	}
}

// Query runs a statement on a new connection to a port of the floating address.
func (s *PatroniStack) Query(ctx context.Context, port int, sql string) error {
	return (&pgClient{stack: s, port: port}).query(ctx, sql)
}

// ClientReport is the experience of four clients, which write or read, on a lasting connection or a new one for each query.
// None of them repeats a query.
type ClientReport struct {
	Writes     int           // acknowledged
	Lost       int           // of those
	WritePause time.Duration // the longest of either writer
	NewReads   int           // new read connections, including the failed ones
	// Refused has the errors of the new read connections that reached no server, or got an error from it. Cut has those of the
	// connections that a server had accepted, and that ended without a word: the address has moved, or HAProxy has closed them.
	Refused, Cut []string
	Reconnects   int // of the lasting reader
}

// WithClients runs do while the clients work, and until the stack has settled again.
func (s *PatroniStack) WithClients(ctx context.Context, do func() error) (r ClientReport, err error) {
	prefix := fmt.Sprint(time.Now().UnixNano())
	writers := map[string]*Traffic{} // by the prefix of their keys
	for _, lasting := range []bool{true, false} {
		prefix := fmt.Sprint(prefix, lasting)
		writers[prefix] = s.startClient(ctx, WritePort, lasting, func(c *pgClient, key int) error {
			return c.query(ctx, fmt.Sprintf("insert into load values ('%s %d')", prefix, key))
		})
		defer writers[prefix].Stop()
	}
	const read = "select from load limit 1"
	lasting := s.startClient(ctx, ReadPort, true, func(c *pgClient, _ int) error { return c.query(ctx, read) })
	defer lasting.Stop()
	fresh := s.startClient(ctx, ReadPort, false, func(c *pgClient, _ int) error {
		err := c.query(ctx, read)
		r.addRead(err, c.answered.Load())
		return err
	})
	defer fresh.Stop()

	if err = do(); err == nil {
		err = s.AwaitSettled(ctx)
	}
	fresh.Stop()
	lasting.Stop()
	r.Reconnects = lasting.Failed
	for prefix, w := range writers {
		w.Stop()
		if err == nil {
			err = s.addWrites(ctx, &r, prefix, w)
		}
	}
	return r, err
}

func (s *PatroniStack) startClient(ctx context.Context, port int, lasting bool, send func(*pgClient, int) error) *Traffic {
	c := &pgClient{stack: s, port: port, lasting: lasting}
	traffic := StartTraffic(ctx, func(key int) error {
		time.Sleep(2 * LookEvery) // the hosts need the CPU
		return send(c, key)
	})
	stop := traffic.Stop
	traffic.Stop = func() {
		stop()
		c.close(ctx)
	}
	return traffic
}

func (r *ClientReport) addRead(err error, answered bool) {
	r.NewReads++
	if err == nil {
		return
	}
	line := time.Now().Format("15:04:05.000 ") + err.Error()
	if answered && !errors.As(err, new(*pgconn.PgError)) && !pgconn.Timeout(err) {
		r.Cut = append(r.Cut, line)
	} else {
		r.Refused = append(r.Refused, line)
	}
}

func (s *PatroniStack) addWrites(ctx context.Context, r *ClientReport, prefix string, w *Traffic) error {
	leader, err := s.Leader(ctx)
	if err != nil {
		return err
	}
	keys, err := leader.Run(ctx, superuser+`"select key from load where key like '`+prefix+` %'"`)
	r.Writes += len(w.Acknowledged)
	r.Lost += len(w.Lost(keys))
	r.WritePause = max(r.WritePause, w.Stall)
	return err
}
