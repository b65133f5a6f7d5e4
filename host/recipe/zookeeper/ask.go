package zookeeper

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// report is the answer to the command srvr, which no whitelist can forbid. It is empty during an election.
type report struct{ version, mode string }

func newReport(version, mode string) report {
	version, _, _ = strings.Cut(version, "-") // the commit follows
	return report{version, mode}
}

func (r report) serving() error {
	switch r.mode {
	case "leader", "follower", "observer", "standalone":
		return nil
	case "read-only":
		return errors.New("the server is read-only, because it has no quorum")
	}
	return errors.New("the server is not serving requests: it is starting, or has no quorum")
}

// askOwn prefers the AdminServer, since ZooKeeper logs each four-letter word.
func (s settings) askOwn(ctx context.Context, in *driver.Instance) (report, error) {
	r, err := s.ask(ctx, in, s.own.admin, s.own.client)
	if err != nil {
		err = in.Using(fmt.Errorf("ask ZooKeeper: %w", err), "ADMIN_URL", "CLIENT_URL")
	}
	return r, err
}

// askVoter returns an error unless a peer takes part in the quorum.
func (s settings) askVoter(ctx context.Context, in *driver.Instance, peer server) error {
	e := s.config.endpoints(peer, peer.host)
	if in.IsLocal(ctx, peer.host) { // this server would answer
		e.admin = ""
	}
	r, err := s.ask(ctx, in, e.client, e.admin)
	if err != nil {
		return err
	} else if r.mode == "observer" || r.mode == "standalone" {
		return errors.New("its mode is " + r.mode)
	}
	return r.serving()
}

// ask returns the first answer.
func (s settings) ask(ctx context.Context, in *driver.Instance, urls ...string) (report, error) {
	var failures []string
	for _, address := range urls {
		if address == "" {
			continue
		}
		ctx, cancel := in.Request(ctx)
		r, err := s.askAt(ctx, address)
		if cancel(); err == nil {
			return r, nil
		} else if strings.HasPrefix(address, "tls:") && (s.tls.Cert == "" || s.tls.CA == "") && !errors.Is(err, syscall.ECONNREFUSED) {
			err = fmt.Errorf("%w: set CA, CERT and KEY in %s to files in PEM format", err, in.EnvFile())
		}
		failures = append(failures, err.Error())
	}
	if len(failures) == 0 {
		return report{}, errors.New("the configuration has no client port and no AdminServer")
	}
	return report{}, errors.New(strings.Join(failures, ", and "))
}

// parse returns an endpoint's URL, and its TLS configuration if it needs one.
func (s settings) parse(address string) (u *url.URL, config *tls.Config, err error) {
	u, err = url.Parse(address)
	if err == nil && (u.Scheme == "tls" || u.Scheme == "https") {
		config, err = s.tls.Config(u.Hostname())
	}
	return u, config, err
}

// dial returns a connection with the deadline of ctx.
func dial(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	c.SetDeadline(deadline)
	if config != nil {
		c = tls.Client(c, config)
	}
	return c, nil
}

func (s settings) askAt(ctx context.Context, address string) (report, error) {
	u, config, err := s.parse(address)
	if err != nil {
		return report{}, err
	}
	if strings.HasPrefix(u.Scheme, "http") {
		return askAdmin(ctx, u, config)
	}
	c, err := dial(ctx, u.Host, config)
	if err != nil {
		return report{}, err
	}
	defer c.Close()
	if _, err := io.WriteString(c, "srvr"); err != nil {
		return report{}, err
	}
	text, err := io.ReadAll(io.LimitReader(c, 1<<16))
	if len(text) == 0 && err != nil {
		return report{}, err
	}
	return parseSrvr(string(text))
}

func parseSrvr(text string) (report, error) {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		fields[key] = value
	}
	if fields["Mode"] == "" && !strings.Contains(text, "not currently serving") {
		return report{}, fmt.Errorf("the answer to srvr is %.80q", text)
	}
	return newReport(fields["Zookeeper version"], fields["Mode"]), nil
}

func askAdmin(ctx context.Context, commands *url.URL, config *tls.Config) (report, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, commands.JoinPath("srvr").String(), nil)
	if err != nil {
		return report{}, err
	}
	response, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return report{}, err
	}
	defer response.Body.Close()
	var answer struct {
		Command, Version string
		Stats            struct {
			State string `json:"server_state"`
		} `json:"server_stats"`
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || answer.Command == "" {
		return report{}, fmt.Errorf("%s is no AdminServer: it answers %s", commands, response.Status)
	}
	return newReport(answer.Version, answer.Stats.State), nil
}
