package haproxy

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file finds the listeners at which one more connection can change the server of other clients. The usual case is
// `stick on dst` with a table of one entry: a connection to another address of the host replaces that entry.

var (
	// storingRule matches the rules that remember a client's server. Any new entry may push out another one.
	storingRule = lazyregexp.New(`^stick (on|store-request|store-response)\b`)
	// trackingRule matches the rules that add an entry to a table without a server.
	trackingRule = lazyregexp.New(`\btrack-sc\d*\b`)
	// steeringRule matches the other ways in which a request changes the route of later ones.
	steeringRule = lazyregexp.New(`\b((set|del)-map|(add|del)-acl)\(|\bset-var(-fmt)?\(proc\.|\bobserve layer7\b`)
)

// movingRule returns a line of the configuration by which a connection to a front end could move clients, or "".
func (c config) movingRule(front section) string {
	sticky := c.stickyTables()
	for _, s := range c.route(front) {
		for _, words := range slices.Concat(s.defaults, s.lines) {
			line := strings.TrimSpace(strings.Join(words, " "))
			crowds := trackingRule.MatchString(line) && slices.Contains(sticky, s.tableOf(words))
			if crowds || storingRule.MatchString(line) || steeringRule.MatchString(line) {
				return line
			}
		}
	}
	return ""
}

// stickyTables names the tables from which a rule takes a client's server.
func (c config) stickyTables() (names []string) {
	for _, s := range c.sections {
		for _, words := range s.all("stick") {
			names = append(names, s.tableOf(words))
		}
	}
	return names
}

// tableOf names the stick table of one of the section's rules.
func (s section) tableOf(rule []string) string {
	if at := slices.Index(rule, "table"); at >= 0 {
		return rule[at+1]
	}
	return s.name
}

// route returns a front end, and all sections that its clients may pass.
func (c config) route(front section) []section {
	passed := []section{front}
	for i := 0; i < len(passed); i++ {
		for _, next := range c.sections {
			isNext := func(s section) bool { return s.kind == next.kind && s.name == next.name }
			if !slices.ContainsFunc(passed, isNext) && passed[i].leadsTo(next) {
				passed = append(passed, next)
			}
		}
	}
	return passed
}

// leadsTo reports whether a section may pass a client on to another: to a back end, or to a listener as its server.
func (s section) leadsTo(next section) bool {
	if next.kind == "backend" || next.kind == "listen" {
		for _, words := range slices.Concat(s.defaults, s.lines) {
			chooses := words[0] == "default_backend" || words[0] == "use_backend"
			fits := words[1] == next.name || strings.Contains(words[1], "%") // a name with % is computed for each client
			if chooses && fits {
				return true
			}
		}
	}
	return slices.ContainsFunc(s.all("server"), func(words []string) bool { return next.listensAt(words[2]) })
}

// listensAt reports whether a section may get the connections to a server's address. Any host may be this one, or
// have the same configuration, so the port decides.
func (s section) listensAt(address string) bool {
	_, port, _ := net.SplitHostPort(address)
	for _, words := range s.all("bind") {
		sameSocket := strings.TrimPrefix(words[1], "unix@") == strings.TrimPrefix(address, "unix@")
		samePort := slices.ContainsFunc(parseBinds(words), func(b bind) bool { return b.port == port })
		if sameSocket || samePort {
			return s.takesClients()
		}
	}
	return false
}

// harmlessBinds returns the listeners at which a connection moves no client.
func (c config) harmlessBinds() (binds []bind) {
	for _, b := range c.binds {
		if c.movingRuleAt(b.port) == "" {
			binds = append(binds, b)
		}
	}
	return binds
}

// movingRuleAt is movingRule for all front ends with a port.
func (c config) movingRuleAt(port string) string {
	var rule string
	for _, s := range c.sections {
		if s.listensAt(":" + port) {
			rule = cmp.Or(rule, c.movingRule(s))
		}
	}
	return rule
}

// untriedForRule stands for a check that a rule of the configuration forbids.
func untriedForRule(step, target, rule string) driver.Attempt {
	return driver.Untried(step, target, "it could move clients to another server, because of '"+rule+"'")
}

// harmlessPages returns the checks of CLIENT_URLS, with those that could move clients as not tried.
func (c config) harmlessPages(in *driver.Instance) []driver.Attempt {
	attempts := in.ClientURLs()
	for i, a := range attempts {
		page, err := url.Parse(a.Target)
		if err != nil || a.Try == nil {
			continue
		}
		port := cmp.Or(page.Port(), map[string]string{"http": "80", "https": "443"}[page.Scheme])
		if rule := c.movingRuleAt(port); rule != "" {
			attempts[i] = untriedForRule(a.Step, a.Target, rule)
		}
	}
	return attempts
}
