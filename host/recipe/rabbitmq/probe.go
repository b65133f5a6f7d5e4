package rabbitmq

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/durable"
)

// probe asks each process for its greeting only once, because the node logs every connection that sends data.
func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	n := noteOf(in)
	if n.Drained {
		return driver.State{Version: n.Version}, nil
	}
	l, err := readListener(in)
	if err != nil {
		return driver.State{}, err
	}
	ctx, cancel := in.Request(ctx)
	defer cancel()
	c, err := new(net.Dialer).DialContext(ctx, "tcp", l.address)
	if err == nil {
		defer c.Close()
		context.AfterFunc(ctx, func() { c.Close() })
		if n.Version != "" {
			err = knock(c.(*net.TCPConn))
		} else if n.Version, err = l.greet(c); err == nil {
			n.save(in) // without the note, the next probe asks again
		}
	}
	if err != nil {
		err = fmt.Errorf("ask RabbitMQ: %w", cmp.Or(ctx.Err(), err))
		if l.secure && c != nil && l.tls.Cert == "" {
			err = fmt.Errorf("%w: if it needs a client certificate, set CERT and KEY in %s", err, in.EnvFile())
		}
		return driver.State{}, in.Using(err, "URL", "CA", "CERT")
	}
	return driver.State{Version: n.Version}, nil
}

// knock hangs up, and waits until the node does so too. The kernel would accept a connection for a frozen node.
func knock(c *net.TCPConn) error {
	if err := c.CloseWrite(); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, c)
	if errors.Is(err, syscall.ECONNRESET) { // a listener without TLS does not linger by default
		return nil
	}
	return err
}

// prepare returns a connection that is ready for AMQP.
func (l listener) prepare(c net.Conn) (net.Conn, error) {
	if l.proxied {
		io.WriteString(c, "PROXY UNKNOWN\r\n") // the next write fails too
	}
	if l.secure {
		host, _, _ := net.SplitHostPort(l.address)
		config, err := l.tls.Config(host)
		if err != nil {
			return nil, err
		}
		c = tls.Client(c, config)
	}
	return c, nil
}

// greet returns the version in the node's first frame, which needs no login.
func (l listener) greet(c net.Conn) (string, error) {
	c, err := l.prepare(c)
	if err != nil {
		return "", err
	}
	if _, err := io.WriteString(c, "AMQP\x00\x00\x09\x01"); err != nil {
		return "", err
	}
	return readVersion(c)
}

// readVersion finds the field "version" in the frame connection.start.
func readVersion(r io.Reader) (string, error) {
	var header [7]byte // type, channel and size
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return "", err
	}
	frame, err := io.ReadAll(io.LimitReader(r, int64(min(binary.BigEndian.Uint32(header[3:]), 1<<16))))
	if _, value, _ := bytes.Cut(frame, []byte("\x07versionS\x00\x00\x00")); len(value) > 0 && len(value) > int(value[0]) {
		return string(value[1:][:value[0]]), nil
	}
	return "", cmp.Or(err, errors.New("the answer is no greeting of AMQP 0-9-1"))
}

// note is what the commands remember about the running process, in a file beside its cookie.
type note struct {
	Process string
	Version string
	Drained bool // by Theseus, so that its closed listeners are no fault
}

func noteFile(in *driver.Instance) string {
	return filepath.Join(home(in), ".theseus-"+cmp.Or(in.Getenv("THESEUS_SERVICE"), "rabbitmq")+".json")
}

// noteOf returns an empty note for a new process, and if the process is not known.
func noteOf(in *driver.Instance) (n note) {
	if in.Running.PID == 0 {
		return n
	}
	process := fmt.Sprint(in.Running.PID, " ", in.Running.Getenv("INVOCATION_ID"))
	if text, err := os.ReadFile(noteFile(in)); err != nil || json.Unmarshal(text, &n) != nil || n.Process != process {
		return note{Process: process}
	}
	return n
}

func (n note) save(in *driver.Instance) error {
	if n.Process == "" {
		return errors.New("the node's process is not known: give the manifest a unit, or remove drain and undrain from it")
	}
	text, _ := json.Marshal(n) // it has only strings and a boolean
	return durable.WriteBytes(noteFile(in), 0o600, text)
}
