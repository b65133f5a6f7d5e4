package haproxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
	"github.com/theseusd/theseus/model/manifest"
)

// clients goes through each listener, and asks whether each back end has a server. The probe asks only the stats socket.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	c, err := readConfig(in)
	if err != nil {
		return nil, err
	}
	k, err := findKeepalived(ctx, in)
	if err != nil {
		return nil, err
	}
	stats, err := readSettled(ctx, in, c)
	if err != nil {
		return nil, fmt.Errorf("ask HAProxy: %w", err)
	}
	attempts := c.harmlessPages(in)
	for _, s := range c.sections {
		if s.takesClients() {
			back := c.backEndOf(s)
			servers := chosenServers(ctx, in, back, stats.backEnd(back.name).up())
			for _, a := range c.frontAttempts(in, s, k) {
				a.Servers = servers
				attempts = append(attempts, stats.unlessFull(s.name, a))
			}
		}
		if s.kind != "frontend" && len(s.all("server")) > 1 { // a back end with one server often only watches the role of that server
			attempts = append(attempts, stats.backEnd(s.name).attempts(s)...)
		}
	}
	return attempts, nil
}

// chosenServers returns IP:PORT of the servers that are up, if a back end has several to choose from.
func chosenServers(ctx context.Context, in *driver.Instance, back section, up []string) (chosen []string) {
	servers := back.all("server")
	if len(servers) < 2 || len(up) > maxChosen {
		return nil
	}
	for _, words := range servers {
		if host, port, err := net.SplitHostPort(words[2]); err == nil && slices.Contains(up, words[1]) {
			names := in.Resolve(ctx, host)
			chosen = append(chosen, net.JoinHostPort(names[len(names)-1], port))
		}
	}
	return chosen
}

// maxChosen is the most servers that a back end for a leader has up: the old leader, and the new one.
const maxChosen = 2

// frontAttempts returns the checks of a front end. One at a virtual address goes to the host that has this address now.
func (c config) frontAttempts(in *driver.Instance, front section, k keepalived) (attempts []driver.Attempt) {
	onlyVirtual := front.bindsOnly(k.addresses)
	for _, words := range front.all("bind") {
		for _, b := range parseBinds(words) {
			checks := func() []driver.Attempt {
				some := c.attemptsAt(in, front, words, net.JoinHostPort(b.dialable(), b.port))
				if front.mode != "http" { // HAProxy has no answer of its own for a back end that is down
					return elsewhere(some)
				}
				return some
			}
			if onlyVirtual && c.movingRule(front) == "" {
				attempts = append(attempts, untriedOnStandby(front, b))
			}
			switch {
			case !slices.Contains(k.addresses, b.host):
				attempts = append(attempts, checks()...)
			case !drained(in) || in.Getenv("ALLOW_OUTAGE") != "yes": // otherwise no host need have the address
				attempts = append(attempts, elsewhere(checks())...)
			}
		}
	}
	return attempts
}

// untriedOnStandby notes that a listener at a virtual address is out of reach while another host has that address.
func untriedOnStandby(front section, b bind) driver.Attempt {
	remedy := "add 'bind 127.0.0.1:" + b.port + "' to the section '" + front.name + "' in HAProxy's configuration, and reload HAProxy"
	return driver.Untried("the section '"+front.name+"' on a host without the virtual address", "", remedy)
}

// elsewhere marks each failure as one that another host may have caused.
func elsewhere(attempts []driver.Attempt) []driver.Attempt {
	for i, a := range attempts {
		if a.Try != nil {
			attempts[i].Try = func(ctx context.Context) error { return driver.Unreached(a.Try(ctx)) }
		}
	}
	return attempts
}

// attemptsAt returns the checks at one address of a bind line. In the mode tcp, the servers' port suggests the protocol.
func (c config) attemptsAt(in *driver.Instance, front section, bindLine []string, address string) []driver.Attempt {
	if rule := c.movingRule(front); rule != "" {
		return []driver.Attempt{untriedForRule("a connection", address, rule)}
	}
	secure, proxied := slices.Contains(bindLine, "ssl"), slices.Contains(bindLine, "accept-proxy")
	page := driver.Page{Scheme: "http", Address: address, Path: front.path(), Proxied: proxied}
	var port string
	for _, words := range c.backEndOf(front).all("server") {
		_, port, _ = net.SplitHostPort(words[2])
	}
	switch {
	case front.mode == "http", port == "80", port == "443":
		if secure || front.mode != "http" && port == "443" {
			page.Scheme = "https"
		}
		return page.Attempts()
	case proxied:
	case secure:
		return []driver.Attempt{driver.TryTLS(address)}
	case port == "5432", port == "6432":
		host, port, _ := net.SplitHostPort(address)
		client := pgclient.Client{Login: in.ClientLogin(driver.Login{}), Proxy: true}
		return append(client.Attempts(in, host, port), in.TryConnection(address))
	case port == "6379":
		return []driver.Attempt{tryRedis(address), in.TryConnection(address)}
	}
	return []driver.Attempt{in.TryConnection(address)}
}

// tryRedis takes any answer to PING, also the demand for a login.
func tryRedis(address string) driver.Attempt {
	return driver.Try("a command", address, func(ctx context.Context) error {
		conn, err := driver.Dial(ctx, address)
		if err != nil {
			return err
		}
		if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
			return err
		}
		_, err = conn.Read(make([]byte, 128))
		return driver.Unreached(err)
	}).AsOptional()
}

// virtualAttempts returns the checks of each front end at the virtual addresses.
func (c config) virtualAttempts(in *driver.Instance, addresses []string) (attempts []driver.Attempt) {
	for _, front := range c.sections {
		if !front.takesClients() {
			continue
		}
		for _, words := range front.all("bind") {
			for _, b := range parseBinds(words) {
				for _, address := range addresses {
					if b.takes(address) {
						attempts = append(attempts, c.attemptsAt(in, front, words, net.JoinHostPort(address, b.port))...)
					}
				}
			}
		}
	}
	return slices.DeleteFunc(attempts, func(a driver.Attempt) bool { return a.Login }) // the drain repeats them quickly
}

// watchAddresses tries the clients' path through some virtual addresses. compare returns an error if a step of it no longer works.
func (c config) watchAddresses(ctx context.Context, in *driver.Instance, addresses []string) (compare func(context.Context) error) {
	open := in.RunAttempts(ctx, c.virtualAttempts(in, addresses), manifest.CheckSelection{}).With(manifest.CheckPassed)
	return func(ctx context.Context) error {
		if len(open) > 0 {
			again := manifest.CheckSelection{Only: open.Names()}
			open = in.RunAttempts(ctx, c.virtualAttempts(in, addresses), again).With(manifest.CheckFailures...)
		}
		if len(open) > 0 {
			return errors.New(open.String())
		}
		return nil
	}
}
