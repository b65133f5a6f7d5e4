package redis

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// client talks to one data server or Sentinel. Its connections end with the process.
type client struct {
	endpoint
	pool  *redigo.Pool
	limit time.Duration // of each request
	peers map[string]*client
}

func newClient(e endpoint, limit time.Duration) *client {
	return &client{endpoint: e, limit: limit, peers: map[string]*client{}, pool: &redigo.Pool{MaxIdle: 1, DialContext: e.logIn}}
}

// logIn returns a new connection. It prefers HELLO, because AUTH refuses a password that the server does not need.
func (e endpoint) logIn(ctx context.Context) (redigo.Conn, error) {
	socket, err := e.dial(ctx)
	if err != nil {
		return nil, err
	}
	conn := redigo.NewConn(socket, 0, 0)
	if e.password == "" {
		return conn, nil
	}
	_, err = redigo.DoContext(conn, ctx, "hello", 2, "auth", cmp.Or(e.user, "default"), e.password)
	if isRefusal(err) && e.user == "" {
		_, err = redigo.DoContext(conn, ctx, "auth", e.password)
	} else if isRefusal(err) {
		_, err = redigo.DoContext(conn, ctx, "auth", e.user, e.password)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (e endpoint) dial(ctx context.Context) (net.Conn, error) {
	if !e.secure {
		return new(net.Dialer).DialContext(ctx, e.network, e.address)
	}
	host, _, _ := net.SplitHostPort(e.address)
	config, err := e.tls.Config(cmp.Or(e.serverName, host))
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, e.network, e.address)
}

// peer returns a client with the same login for an address that Sentinel or a primary reports.
func (c *client) peer(address string) *client {
	if c.peers[address] == nil {
		e := c.endpoint
		e.network, e.address, e.secure, e.serverName = "tcp", address, c.securePeers, ""
		c.peers[address] = newClient(e, c.limit)
	}
	return c.peers[address]
}

// reply is a server's answer. An empty answer is the error redigo.ErrNil.
type reply struct {
	value any
	err   error
}

func (r reply) Err() error                     { return r.err }
func (r reply) Text() (string, error)          { return redigo.String(r.value, r.err) }
func (r reply) StringSlice() ([]string, error) { return redigo.Strings(r.value, r.err) }

func (c *client) do(ctx context.Context, words ...string) reply { return c.pipeline(ctx, words) }

// pipeline sends commands on one connection, and returns the first error or the last answer. It tries a second connection,
// because a failover closes the connections of clients.
func (c *client) pipeline(ctx context.Context, commands ...[]string) reply {
	ctx, cancel := context.WithTimeout(ctx, c.limit)
	defer cancel()
	value, err := c.send(ctx, commands)
	if err != nil && !isRefusal(err) && !os.IsTimeout(err) && ctx.Err() == nil {
		value, err = c.send(ctx, commands)
	}
	if err == nil && value == nil {
		err = redigo.ErrNil
	}
	return reply{value, err}
}

func (c *client) send(ctx context.Context, commands [][]string) (any, error) {
	if err := ctx.Err(); err != nil { // the library would still send the commands
		return nil, err
	}
	conn, err := c.pool.GetContext(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	last := len(commands) - 1
	for _, words := range commands[:last] {
		if err := conn.Send(words[0], redigo.Args{}.AddFlat(words[1:])...); err != nil {
			return nil, err
		}
	}
	return redigo.DoContext(conn, ctx, commands[last][0], redigo.Args{}.AddFlat(commands[last][1:])...)
}

// fields is the answer to INFO, or Sentinel's description of an instance.
type fields map[string]string

func (f fields) number(key string) int64 {
	n, _ := strconv.ParseInt(f[key], 10, 64)
	return n
}

// version ignores the redis_version of Valkey, which is always 7.2.4.
func (f fields) version() string { return cmp.Or(f["valkey_version"], f["redis_version"]) }

func (f fields) leads() bool { return f["role"] == "master" }

func (f fields) address() string { return net.JoinHostPort(f["ip"], f["port"]) }

// replicas returns the entries of a primary's INFO for those that are online.
func (f fields) replicas() (online []fields) {
	for i := range f.number("connected_slaves") {
		if r := parseFields(f[fmt.Sprint("slave", i)], ",", "="); r["state"] == "online" {
			online = append(online, r)
		}
	}
	return online
}

func parseFields(text, between, within string) fields {
	f := fields{}
	for pair := range strings.SplitSeq(text, between) {
		if key, value, found := strings.Cut(pair, within); found {
			f[key] = value
		}
	}
	return f
}

func (c *client) info(ctx context.Context, section ...string) (fields, error) {
	text, err := c.do(ctx, append([]string{"info"}, section...)...).Text()
	return parseFields(text, "\r\n", ":"), err
}

// list runs a subcommand of SENTINEL that describes several instances.
func (c *client) list(ctx context.Context, words ...string) (all []fields, err error) {
	r := c.do(ctx, append([]string{"sentinel"}, words...)...)
	instances, err := redigo.Values(r.value, r.err)
	if err != nil {
		return nil, err
	}
	for _, instance := range instances {
		one, err := redigo.StringMap(instance, nil)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// subscribers returns the number of a channel's subscribers.
func (c *client) subscribers(ctx context.Context, channel string) (int64, error) {
	r := c.do(ctx, "pubsub", "numsub", channel)
	counts, err := redigo.Int64Map(r.value, r.err)
	return counts[channel], err
}

// isRefusal reports whether a server has answered with an error or with no value, as opposed to not at all.
func isRefusal(err error) bool {
	return errors.As(err, new(redigo.Error)) || errors.Is(err, redigo.ErrNil)
}

// hasCode reports whether a server has answered with an error of this code, such as NOPERM.
func hasCode(err error, code string) bool {
	refusal, _ := errors.AsType[redigo.Error](err)
	return strings.HasPrefix(string(refusal), code+" ")
}

// explain adds the remedy and the settings to the error of a first request.
func (k kind) explain(in *driver.Instance, err error) error {
	if isFull(err) {
		return fmt.Errorf("ask %s: %w", k.title, err)
	}
	if isRefusal(err) {
		return in.Using(fmt.Errorf("ask %s: %w: set %s and %s in %s to an administrator's login", k.title, err, k.user, k.password, in.EnvFile()), k.user, k.password)
	}
	return in.Using(fmt.Errorf("ask %s: %w: start it, or set %s (its configuration file), %s, %s or CLI_OPTIONS in %s", k.title, err, k.conf, k.host, k.port, in.EnvFile()), k.host, k.port)
}

// server is the unit's data server or Sentinel.
type server struct {
	*client
	in     *driver.Instance
	config *config
	state  fields // its INFO at the start of the command
}

func (k kind) connect(ctx context.Context, in *driver.Instance) (*server, error) {
	c, err := k.ownConfig(in)
	if err != nil {
		return nil, err
	}
	e, err := k.endpoint(in, c)
	if err != nil {
		return nil, err
	}
	s := &server{client: newClient(e, in.RequestLimit()), in: in, config: c}
	if s.state, err = s.info(ctx); err != nil {
		return nil, k.explain(in, err)
	}
	return s, nil
}

// configCommand returns the name of CONFIG. Messages must not show it, because a new name serves as a secret.
func (s *server) configCommand() string {
	name := "config"
	for _, d := range s.config.all("rename-command") {
		if len(d.args) == 2 && strings.EqualFold(d.args[0], "config") {
			name = d.args[1]
		}
	}
	return cmp.Or(s.in.Getenv("CONFIG_COMMAND"), name, "config")
}

// get returns a running setting of an instance in this server's group.
func (s *server) get(ctx context.Context, instance *client, name string) (string, error) {
	pair, err := instance.do(ctx, s.configCommand(), "get", name).StringSlice()
	if err != nil || len(pair) != 2 {
		return "", fmt.Errorf("cannot read %s at %s: %w: allow CONFIG GET, or set CONFIG_COMMAND in %s", name, instance.address, cmp.Or(err, errors.New("no value")), s.in.EnvFile())
	}
	return pair[1], nil
}

func (s *server) set(ctx context.Context, instance *client, name, value string) error {
	if err := instance.do(ctx, s.configCommand(), "set", name, value).Err(); err != nil {
		return fmt.Errorf("cannot set %s at %s: %w: allow CONFIG SET", name, instance.address, err)
	}
	return nil
}
