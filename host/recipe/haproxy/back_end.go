package haproxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file has the checks that read from HAProxy's statistics which servers get the clients of a back end.

// backEnd holds the rows of a back end's servers.
type backEnd struct {
	name     string
	servers  []statsRow
	reloaded bool // see snapshot
}

func (b backEnd) names(keep func(statsRow) bool) (names []string) {
	for _, row := range b.servers {
		if keep(row) {
			names = append(names, row["svname"])
		}
	}
	return names
}

// up returns the servers that can get clients. One that has not had its first check does not count.
func (b backEnd) up() []string {
	return b.names(func(r statsRow) bool { return r.usable() && !r.unchecked() })
}

// unchecked returns the servers that get clients only because HAProxy has not checked them yet.
func (b backEnd) unchecked() []string {
	return b.names(func(r statsRow) bool { return r.usable() && r.unchecked() })
}

// errReloaded says that the first checks of a new HAProxy process are still running.
var errReloaded = driver.Inconclusive(errors.New("HAProxy was reloaded before it had checked each server"))

// attempts returns the checks of the back end with the configuration s.
func (b backEnd) attempts(s section) []driver.Attempt {
	all := []driver.Attempt{driver.Try("HAProxy's check of the servers", b.name, b.hasServer).AsOptional()}
	const step = "the path to only the leader"
	switch {
	case s.checkMatches(followerCheck):
		return all
	case s.seeksLeader():
		return append(all, driver.Try(step, b.name, b.hasOneServer))
	}
	presumed := driver.Try(step, b.name, b.hasOneWillingServer).AsOptional()
	presumed.Presumed = true
	return append(all, presumed)
}

func (b backEnd) hasServer(context.Context) error {
	switch {
	case len(b.up()) > 0:
		return nil
	case b.reloaded && len(b.unchecked()) > 0:
		return errReloaded
	}
	return driver.Unreached(errors.New("no server of that back end has passed it"))
}

// hasOneServer passes unless the clients are spread over several servers. The cause may be a server that claims a role which it has
// not, or a switchover. Backup servers get no clients beside another one.
func (b backEnd) hasOneServer(context.Context) error {
	chosen := b.names(func(r statsRow) bool { return r.usable() && !r.isBackup() })
	checked := b.names(func(r statsRow) bool { return r.usable() && !r.isBackup() && !r.unchecked() })
	switch {
	case len(chosen) < 2:
		return nil
	case len(checked) < 2 && b.reloaded:
		return errReloaded
	}
	return driver.Unreached(fmt.Errorf("HAProxy sends its clients to %s", strings.Join(chosen, " and ")))
}

// hasOneWillingServer is hasOneServer for a back end whose configuration names no role. Only a server that declines can be a follower.
// One that does not answer may as well be a broken member of a pool.
func (b backEnd) hasOneWillingServer(ctx context.Context) error {
	if err := b.hasOneServer(ctx); err != nil {
		return err
	}
	if len(b.up()) != 1 || !slices.ContainsFunc(b.servers, statsRow.declines) {
		return driver.Inconclusive(errors.New("the back end is not known to seek a leader"))
	}
	return nil
}

var (
	// leaderCheck and followerCheck match the pages of Patroni and similar agents, and the roles of Redis.
	leaderCheck   = lazyregexp.New(`(?i)[/:_](primary|master|leader|read-write|standby-leader)\b`)
	followerCheck = lazyregexp.New(`(?i)[/:_](replica|slave|read-only|a?sync(hronous)?)\b|! .*master`)
	// rootCheck matches a request for the root, which Patroni answers only on the leader, unless pageCheck names another page.
	rootCheck   = lazyregexp.New(`^option httpchk( (GET|HEAD|OPTIONS))?( /)?$`)
	pageCheck   = lazyregexp.New(`^http-check send .*uri /\S`)
	patroniPort = lazyregexp.New(` port 8008\b`)
)

// seeksLeader reports whether the health check of a back end asks its servers for the role of the leader.
func (s section) seeksLeader() bool {
	if s.checkMatches(leaderCheck) {
		return true
	}
	asksPatroni := s.lineMatches(patroniPort, "server", "default-server", "http-check")
	return asksPatroni && s.checkMatches(rootCheck) && !s.checkMatches(pageCheck)
}

func (s section) checkMatches(pattern *lazyregexp.Regexp) bool {
	return s.lineMatches(pattern, "option", "http-check", "tcp-check")
}

// lineMatches reports whether a line that begins with one of the keywords matches a pattern.
func (s section) lineMatches(pattern *lazyregexp.Regexp, keywords ...string) bool {
	return slices.ContainsFunc(s.lines, func(words []string) bool {
		line := strings.TrimSpace(strings.Join(words, " "))
		return slices.Contains(keywords, words[0]) && pattern.MatchString(line)
	})
}
