package nats

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

var hostFlags = []string{"-a", "--addr", "-addr", "--net", "-net"}

// clientAddress returns the address of the port for clients. flag looks up the server's flags.
func (c config) clientAddress(flag func(names ...string) string) string {
	host, port, err := net.SplitHostPort(string(c.Listen))
	if err != nil {
		port = string(c.Listen)
	}
	host = cmp.Or(flag(hostFlags...), host, string(cmp.Or(c.Host, c.Net)))
	return net.JoinHostPort(driver.Dialable(host), cmp.Or(flag("-p", "--port", "-port"), port, string(c.Port), "4222"))
}

// readGreeting returns the version and the cluster of a server without a monitoring port. That is enough only without JetStream,
// whose groups the greeting does not show, and without TLS, since the server would log each probe as an error.
func (s server) readGreeting(ctx context.Context) (v varz, err error) {
	needsMonitor := fmt.Errorf("NATS has no monitoring port, which the recipe needs with JetStream or TLS: "+
		"add 'http: 127.0.0.1:8222' to its configuration and restart it, or set MONITOR_URL in %s", s.in.EnvFile())
	if s.tls.Server != "" {
		return v, needsMonitor
	}
	ctx, cancel := s.in.Request(ctx)
	defer cancel()
	c, err := new(net.Dialer).DialContext(ctx, "tcp", s.clientAddress)
	if err != nil {
		return v, fmt.Errorf("ask NATS: %w", err)
	}
	context.AfterFunc(ctx, func() { c.Close() })
	line, err := bufio.NewReader(io.LimitReader(c, 1<<20)).ReadString('\n')
	var info struct {
		Version, Cluster string
		JetStream        bool
	}
	if json.Unmarshal([]byte(strings.TrimPrefix(line, "INFO ")), &info) != nil || info.Version == "" {
		return v, fmt.Errorf("ask NATS at %s: %w", s.clientAddress, cmp.Or(ctx.Err(), err, errors.New("the answer is no greeting")))
	}
	if info.JetStream {
		return v, needsMonitor
	}
	v.Version = info.Version
	v.Cluster.Name = info.Cluster
	return v, nil
}
