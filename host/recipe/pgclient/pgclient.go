// Package pgclient has the client checks for a listener that speaks PostgreSQL's protocol: the server, a pooler or a balancer.
package pgclient

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// Client says how the checks present themselves.
type Client struct {
	// Login is tried if it has a user.
	driver.Login
	// Stranger is the user whose login is begun without a password, if Login has none. The default is postgres.
	Stranger string
	// Proxy is set if another server answers the queries.
	Proxy bool
	// DataDir, if set, has the login also ask for the server's last crash.
	DataDir string
}

// Attempts returns the checks for a list of addresses such as listen_addresses.
func (c Client) Attempts(in *driver.Instance, listen, port string) (all []driver.Attempt) {
	for host := range strings.FieldsSeq(strings.ReplaceAll(listen, ",", " ")) {
		all = append(all, driver.AtListener(strings.Trim(host, `"[]`), port, c.At)...)
	}
	if c.User == "" {
		all = append(all, driver.Untried(manifest.LoginQuery, "", in.LoginRemedy()))
	}
	return all
}

// At returns the checks for HOST:PORT, where HOST may be the directory of a socket.
func (c Client) At(address string) []driver.Attempt {
	c.Database = cmp.Or(c.Database, "postgres")
	all := []driver.Attempt{
		driver.Try("TLS", address, func(ctx context.Context) error { return tryTLS(ctx, address) }).AsOptional(),
		driver.Try("the start of a login", address, func(ctx context.Context) error { return c.beginLogin(ctx, address) }),
	}
	if c.User == "" {
		return all
	}
	all[1].Optional = true // the login's note has the same cause
	var crash string
	login := driver.TryLogin(manifest.LoginQuery, address, func(ctx context.Context) (err error) {
		crash, err = c.query(ctx, address)
		return err
	})
	if c.DataDir != "" {
		login.Crash = func() string { return crash }
	}
	all = append(all, login)
	if c.Proxy {
		return all
	}
	return append(all, driver.TryLogin("a write", address, func(ctx context.Context) error { return c.write(ctx, address) }))
}

// open returns a connection that has TLS if the server offers it.
func open(ctx context.Context, address string) (net.Conn, error) {
	if dir, port, _ := net.SplitHostPort(address); strings.HasPrefix(dir, "/") {
		return driver.Dial(ctx, dir+"/.s.PGSQL."+port)
	}
	conn, err := driver.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	request, _ := new(pgproto3.SSLRequest).Encode(nil) // it is constant
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	var answer [1]byte
	if _, err := io.ReadFull(conn, answer[:]); err != nil {
		return nil, fmt.Errorf("the connection ends without an answer: %w", err)
	}
	switch answer[0] {
	case 'N':
		return conn, nil
	case 'S':
		secure := tls.Client(conn, driver.OwnTLS(""))
		return secure, secure.Handshake()
	}
	return nil, errors.New("the answer is not in PostgreSQL's protocol")
}

func tryTLS(ctx context.Context, address string) error {
	conn, err := open(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, secure := conn.(*tls.Conn); !secure {
		return errors.New("the server declines it")
	}
	return nil
}

const scram = "SCRAM-SHA-256"

// beginLogin leaves when it would have to know the password, as psql does before its prompt. No server counts that as a failed login.
func (c Client) beginLogin(ctx context.Context, address string) error {
	conn, err := open(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	server := pgproto3.NewFrontend(conn, conn)
	server.SetMaxBodyLen(1 << 16)
	server.Send(&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersionNumber, Parameters: map[string]string{
		"user": cmp.Or(c.User, c.Stranger, "postgres"), "database": c.Database, "application_name": "theseus"}})
	for {
		if err := server.Flush(); err != nil {
			return err
		}
		message, err := server.Receive()
		if ctx.Err() != nil {
			return c.behindProxy(ctx.Err())
		}
		if err != nil {
			return err
		}
		switch m := message.(type) {
		case *pgproto3.AuthenticationSASL:
			if !slices.Contains(m.AuthMechanisms, scram) {
				return fmt.Errorf("the server offers %s, and not %s", strings.Join(m.AuthMechanisms, ", "), scram)
			}
			server.Send(&pgproto3.SASLInitialResponse{AuthMechanism: scram, Data: []byte("n,,n=,r=" + rand.Text())})
		case *pgproto3.AuthenticationSASLContinue, *pgproto3.AuthenticationMD5Password,
			*pgproto3.AuthenticationCleartextPassword, *pgproto3.AuthenticationGSS:
			return nil
		case *pgproto3.ReadyForQuery: // it needs no password
			server.Send(&pgproto3.Terminate{})
			return server.Flush()
		case *pgproto3.ErrorResponse:
			return driver.Unreached(pgconn.ErrorResponseToPgError(m))
		}
	}
}

// query logs in, and reads a catalog.
func (c Client) query(ctx context.Context, address string) (crash string, err error) {
	conn, err := c.logIn(ctx, address)
	if err != nil {
		return "", err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, "select count(*) from pg_catalog.pg_database").ReadAll()
	if err != nil || c.DataDir == "" {
		return "", c.explain(err)
	}
	return LastCrash(ctx, conn, c.DataDir), nil
}

// logIn presents the password at most once.
func (c Client) logIn(ctx context.Context, address string) (*pgconn.PgConn, error) {
	host, port, _ := net.SplitHostPort(address)
	settings := url.Values{"host": {host}, "port": {port}, "user": {c.User}, "dbname": {c.Database}, "application_name": {"theseus"}}
	config, err := pgconn.ParseConfig("postgres:///?" + settings.Encode()) // it reads the PGSSL* keys of the env file
	if err != nil {
		return nil, err
	}
	config.Password = cmp.Or(c.Password, config.Password)
	// After an error, pgconn would present the password again: without TLS, and at each address of the name.
	var rejection *pgconn.PgError
	config.OnPgError = func(_ *pgconn.PgConn, e *pgconn.PgError) bool {
		rejection = e
		return true
	}
	dial := driver.Dialer(ctx).DialContext
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if rejection != nil && wrongPassword(rejection) {
			return nil, rejection
		}
		return dial(ctx, network, address)
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	return conn, c.explain(err)
}

// IsFull recognizes the limits for connections and for space. pgbouncer has one code for all of its errors.
func IsFull(err error) bool {
	const diskFull, tooManyConnections, limitExceeded = "53100", "53300", "53400"
	answer, answered := errors.AsType[*pgconn.PgError](err)
	if !answered {
		return false
	}
	return slices.Contains([]string{diskFull, tooManyConnections, limitExceeded}, answer.Code) || poolerLimit.MatchString(answer.Message)
}

var poolerLimit = lazyregexp.New(`no more connections allowed|client connections exceeded|query_wait_timeout|too many (clients|connections)`)

// wrongPassword also reads the message, because pgbouncer has one code for all errors, and PostgreSQL has none for LDAP or PAM.
func wrongPassword(e *pgconn.PgError) bool {
	return e.Code == "28P01" || strings.Contains(e.Message, "authentication failed")
}

// explain gives an error its result.
func (c Client) explain(err error) error {
	answer, answered := errors.AsType[*pgconn.PgError](err)
	switch {
	case err == nil:
		return nil
	case !answered:
		lines := strings.Split(err.Error(), "\n") // one for each try
		return c.behindProxy(errors.New(lines[len(lines)-1]))
	case wrongPassword(answer):
		return driver.Refused(answer)
	}
	return driver.Unreached(answer) // such as a full server, a dropped database, or a new line in pg_hba.conf
}

func (c Client) behindProxy(err error) error {
	if c.Proxy {
		return driver.Unreached(err)
	}
	return err
}
