package setup

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file explains a join that a firewall holds up. The daemon retries for minutes, and says why only in its log.

const (
	apiPort  = "8092"
	raftPort = "8093"
)

// firewallAdvice gives the commands that open a port. A member with the default ports needs both of them.
func firewallAdvice(where, port string) string {
	firewalld, ufw := port, port
	if port == apiPort || port == raftPort {
		firewalld = apiPort + "-" + raftPort
		ufw = apiPort + ":" + raftPort
	}
	return fmt.Sprintf("If %s has a firewall, run there `firewall-cmd --permanent --add-port=%s/tcp && firewall-cmd --reload`, "+
		"or `ufw allow %s/tcp`", where, firewalld, ufw)
}

var (
	// joinWarning matches the daemon's warnings about a join, in both log formats, and captures the quoted error.
	joinWarning = lazyregexp.New(`(?:a join request failed|waiting for the member at the join URL).*\berror(?:=|":)("(?:[^"\\]|\\.)*")`)
	// blocked matches the errors of a connection that is rejected, as by firewalld, or dropped, as by ufw.
	blocked = lazyregexp.New(`no route to host|i/o timeout|deadline exceeded|permission denied|no answer`)
	address = lazyregexp.New(`(\[[0-9a-f:]+\]|[\w.-]*\w):\d{2,5}\b`)
)

// explainJoin returns the last failure of a join in the daemon's log, with advice. It returns "" if there is none.
func explainJoin(log string) string {
	for _, line := range slices.Backward(strings.Split(log, "\n")) {
		match := joinWarning.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		cause, err := strconv.Unquote(match[1])
		if err != nil {
			cause = match[1]
		}
		if host, port, err := net.SplitHostPort(address.FindString(cause)); err == nil && blocked.MatchString(cause) {
			return cause + ". " + firewallAdvice(host, port)
		}
		return cause
	}
	return ""
}

// explainUnreachable adds advice to the error of the first connection to the cluster.
func explainUnreachable(joinURL string, err error) error {
	if u, invalid := url.Parse(joinURL); invalid == nil && u.Port() != "" && blocked.MatchString(err.Error()) {
		return fmt.Errorf("%w. %s", err, firewallAdvice(u.Hostname(), u.Port()))
	}
	return fmt.Errorf("%w; --join needs the URL of a member's API, by default on port %s", err, apiPort)
}

// joinFailure is explainJoin for the running daemon. Without a journal it returns "", and the wait ends with its own error.
func joinFailure(ctx context.Context) string {
	invocation, err := run(ctx, "systemctl", "show", unit, "--property", "InvocationID", "--value")
	if err != nil || invocation == "" {
		return ""
	}
	log, _ := run(ctx, "journalctl", "_SYSTEMD_INVOCATION_ID="+invocation, "--lines", "20", "--output", "cat", "--quiet")
	return explainJoin(log)
}

// watchJoin calls tell with each new failure of the join, until ctx ends.
func watchJoin(ctx context.Context, tell func(string)) {
	told := map[string]bool{"": true}
	for sleep.For(ctx, 3*time.Second) {
		if failure := joinFailure(ctx); !told[failure] {
			told[failure] = true
			tell(failure)
		}
	}
}
