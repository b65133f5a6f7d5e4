package galera

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/go-sql-driver/mysql"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

const listenersQuestion = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('bind_address', 'port', 'skip_name_resolve')"

// clients tries the TCP listeners. The probe uses the socket, and runs no SELECT.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	n, err := ask(ctx, in, listenersQuestion)
	if err != nil {
		return nil, err
	}
	own, err := readLogin(ctx, in)
	if err != nil {
		return nil, err
	}
	attempts := []driver.Attempt{driver.TryLogin("a query", own.socket, func(ctx context.Context) error {
		return query(ctx, "unix", own.socket, driver.Login{User: own.user, Password: own.password})
	})}
	var known driver.Login
	if own.password != "" {
		known = driver.Login{User: own.user, Password: own.password}
	}
	login := in.ClientLogin(known)
	if login.User == "" {
		attempts = append(attempts, driver.Untried(manifest.LoginQuery, "", in.LoginRemedy()))
	}
	o, _ := readOptions(ctx, in, in.Process()) // with SOCKET, the commands need not be able to read them
	port := cmp.Or(o["port"], n["port"])
	if port == "0" && !o.enabled("skip-networking") {
		port = "3306"
	}
	if port == "0" {
		return attempts, nil
	}
	for host := range strings.SplitSeq(n["bind_address"], ",") {
		attempts = append(attempts, n.attemptsAt(in, net.JoinHostPort(driver.Dialable(host), port), login)...)
	}
	return attempts, nil
}

// dialStranger connects a client that will leave before its login. A server that resolves names blocks the address of such
// clients after max_connect_errors, unless that is the loopback address. Any other server may have no account for that one.
func (n node) dialStranger(ctx context.Context, address string) (net.Conn, error) {
	if n["skip_name_resolve"] == "ON" {
		return driver.Dial(ctx, address)
	}
	server, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	from := &net.TCPAddr{IP: net.IPv6loopback}
	if server.IP.To4() != nil {
		from.IP = net.IPv4(127, 0, 0, 1)
	}
	return driver.Dial(driver.WithDialer(ctx, &net.Dialer{LocalAddr: from}), address)
}

// attemptsAt marks the stranger's checks as costly, because the server logs a client that leaves before its login.
func (n node) attemptsAt(in *driver.Instance, address string, login driver.Login) []driver.Attempt {
	var once sync.Once
	var greetingErr, tlsErr error
	result := func(err *error) func(context.Context) error {
		return func(ctx context.Context) error {
			once.Do(func() { greetingErr, tlsErr = n.greet(ctx, address) })
			return cmp.Or(greetingErr, *err, driver.ErrPassedCostly)
		}
	}
	attempts := []driver.Attempt{
		driver.Try("the greeting", address, result(&greetingErr)),
		driver.Try("TLS", address, result(&tlsErr)).AsOptional(),
	}
	if login.User == "" {
		return attempts
	}
	read := driver.TryLogin(manifest.LoginQuery, address, func(ctx context.Context) error {
		return query(ctx, "tcp", address, login)
	})
	return append(attempts, read, tryWrite(in, address, login))
}

// greet reads the server's first packet, and begins TLS on the same connection.
func (n node) greet(ctx context.Context, address string) (greetingErr, tlsErr error) {
	conn, err := n.dialStranger(ctx, address)
	if err != nil {
		return err, nil
	}
	defer conn.Close()
	capabilities, err := readGreeting(conn)
	if err != nil {
		return err, nil
	}
	const protocol41, ssl = 0x200, 0x800
	if capabilities&ssl == 0 {
		return nil, errors.New("the server does not offer it")
	}
	request := make([]byte, 4+32)
	copy(request, []byte{32, 0, 0, 1}) // the length and the sequence number
	binary.LittleEndian.PutUint32(request[4:], protocol41|ssl)
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	return nil, tls.Client(conn, driver.OwnTLS("")).Handshake()
}

// readGreeting returns the lower half of the server's capabilities.
func readGreeting(r io.Reader) (capabilities uint16, err error) {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, fmt.Errorf("the connection ends without a greeting: %w", err)
	}
	packet := make([]byte, binary.LittleEndian.Uint16(header[:]))
	if _, err := io.ReadFull(r, packet); err != nil {
		return 0, err
	}
	const errorPacket, version10 = 0xff, 10
	if len(packet) > 3 && packet[0] == errorPacket {
		return 0, &mysql.MySQLError{Number: binary.LittleEndian.Uint16(packet[1:]), Message: string(packet[3:])}
	}
	const offset = 4 + 8 + 1 // the connection's ID, a part of the challenge, and a filler
	_, rest, _ := bytes.Cut(packet, []byte{0})
	if len(rest) < offset+2 || packet[0] != version10 {
		return 0, errors.New("the answer is no greeting of MariaDB")
	}
	return binary.LittleEndian.Uint16(rest[offset:]), nil
}

// asClient logs in, and calls do.
func asClient(network, address string, login driver.Login, do func(*sql.DB) error) error {
	config := mysql.NewConfig()
	config.Net, config.Addr = network, address
	config.User, config.Passwd, config.DBName = login.User, login.Password, login.Database
	config.Logger = &mysql.NopLogger{}
	if network == "tcp" {
		config.TLSConfig = "preferred"
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	db.SetMaxOpenConns(1) // a temporary table belongs to its connection
	err = do(db)
	answer, answered := errors.AsType[*mysql.MySQLError](err)
	switch {
	case !answered:
		return err
	case string(answer.SQLState[:]) == "28000":
		return driver.Refused(err)
	}
	return driver.Unreached(err) // such as a full server, or a donor that rejects queries
}

func query(ctx context.Context, network, address string, login driver.Login) error {
	return asClient(network, address, login, func(db *sql.DB) error {
		return node{}.read(ctx, db, "SELECT 'schemas', COUNT(*) FROM information_schema.SCHEMATA")
	})
}

// writeStatements use a temporary table, which Galera does not replicate, and which ends with the connection.
// sql_safe_updates refuses a change that does not name a key.
var writeStatements = []string{
	"CREATE TEMPORARY TABLE theseus_check (n INT PRIMARY KEY) ENGINE=InnoDB",
	"INSERT INTO theseus_check VALUES (1)",
	"UPDATE theseus_check SET n = 2 WHERE n = 1",
	"DELETE FROM theseus_check WHERE n = 2",
}

// The numbers of MariaDB's errors.
const (
	errTooManyConnections = 1040
	errDatabaseDenied     = 1044
	errTableDenied        = 1142
	errUserConnections    = 1203
	errUserLimit          = 1226
)

func errorNumber(err error) uint16 {
	if answer, answered := errors.AsType[*mysql.MySQLError](err); answered {
		return answer.Number
	}
	return 0
}

// tryWrite returns the check that a node takes a write. Each node of a cluster does.
func tryWrite(in *driver.Instance, address string, login driver.Login) driver.Attempt {
	const step = "a write"
	if login.Database == "" {
		return driver.Untried(step, address, "add CLIENT_DATABASE=NAME to "+in.EnvFile())
	}
	return driver.TryLogin(step, address, func(ctx context.Context) error {
		return asClient("tcp", address, login, func(db *sql.DB) error {
			if err := checkWritable(ctx, db); err != nil {
				return err
			}
			for _, statement := range writeStatements {
				_, err := db.ExecContext(ctx, statement)
				if n := errorNumber(err); n == errDatabaseDenied || n == errTableDenied {
					return driver.Inconclusive(fmt.Errorf("grant %s CREATE TEMPORARY TABLES on %s", login.User, login.Database))
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// checkWritable asks for read_only, from which MariaDB exempts temporary tables.
func checkWritable(ctx context.Context, db *sql.DB) error {
	n := node{}
	if err := n.read(ctx, db, "SHOW GLOBAL VARIABLES LIKE 'read_only'"); err != nil {
		return err
	}
	if mode := n["read_only"]; mode != "OFF" {
		return driver.Unreached(fmt.Errorf("the node has read_only = %s, so it refuses the writes of clients", mode))
	}
	return nil
}

// isFull recognizes the limits of a server and of an account.
func isFull(err error) bool {
	return slices.Contains([]uint16{errTooManyConnections, errUserConnections, errUserLimit}, errorNumber(err))
}
