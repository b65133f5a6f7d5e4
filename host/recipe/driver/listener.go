package driver

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"strings"
	"time"
)

// AtListener returns the attempts of try at each address of a listener. One on all addresses is tried at the loopback address and at
// the host's main one, because a service may admit only local clients.
func AtListener(listen, port string, try func(address string) []Attempt) []Attempt {
	attempts := try(net.JoinHostPort(Dialable(listen), port))
	main := mainAddress()
	if Dialable(listen) == listen || main == "" {
		return attempts
	}
	for _, a := range try(net.JoinHostPort(main, port)) {
		attempts = append(attempts, a.AsOptional())
	}
	return attempts
}

// mainAddress returns the first IPv4 address of a device other than the loopback, or "". A floating address comes after it.
func mainAddress() string {
	devices, _ := net.Interfaces() // the loopback address is tried in any case
	for _, device := range devices {
		if device.Flags&net.FlagLoopback != 0 || device.Flags&net.FlagUp == 0 {
			continue
		}
		addresses, _ := device.Addrs()
		for _, a := range addresses {
			if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
				return n.IP.String()
			}
		}
	}
	return ""
}

type dialerKey struct{}

// WithDialer makes an attempt open its connections with d.
func WithDialer(ctx context.Context, d *net.Dialer) context.Context {
	return context.WithValue(ctx, dialerKey{}, d)
}

// Dialer returns the dialer of WithDialer, or a plain one.
func Dialer(ctx context.Context) *net.Dialer {
	if d, set := ctx.Value(dialerKey{}).(*net.Dialer); set {
		return d
	}
	return new(net.Dialer)
}

// Dial connects to a TCP address or to the path of a socket. The connection ends with ctx.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	network := "tcp"
	if strings.HasPrefix(address, "/") {
		network = "unix"
	}
	conn, err := Dialer(ctx).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	return conn, nil
}

// OwnTLS returns the settings for a listener of this host, whose certificate need not name the address.
func OwnTLS(serverName string) *tls.Config {
	return &tls.Config{ServerName: serverName, InsecureSkipVerify: true}
}

// TryTLS is the attempt at a listener with TLS whose protocol cannot be spoken. It passes once the server has shown its certificate,
// even if the server then misses the client's.
func TryTLS(address string) Attempt {
	return Try("TLS", address, func(ctx context.Context) error {
		conn, err := Dial(ctx, address)
		if err != nil {
			return err
		}
		shown := false
		config := OwnTLS("")
		config.VerifyConnection = func(tls.ConnectionState) error {
			shown = true
			return nil
		}
		err = tls.Client(conn, config).Handshake()
		if shown {
			return ErrPassedCostly
		}
		return err
	})
}

// stayTime is how long a proxy gets to drop a connection that it cannot pass on.
const stayTime = 500 * time.Millisecond

// TryConnection is the attempt at a proxy's listener whose protocol is not known. It sends nothing. The connection must stay open
// for a moment, and the other side must react to its end.
func (in *Instance) TryConnection(address string) Attempt {
	return Try("a connection", address, func(ctx context.Context) error {
		conn, err := Dial(ctx, address)
		if err != nil {
			return err
		}
		conn.SetDeadline(time.Now().Add(stayTime))
		_, err = conn.Read(make([]byte, 1))
		switch {
		case err == nil: // MariaDB and sshd count a client that leaves after their greeting
			return ErrPassedCostly
		case !os.IsTimeout(err):
			return Unreached(errors.New("it is closed at once"))
		}
		return Unreached(Reacts(conn.(*net.TCPConn), in.RequestLimit()/2))
	})
}
