package cluster

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/store/fsm"
)

// The code in clock*.go detects a wrong local clock by asking the other members for the time. If a member's clock is
// off by days, the other members' certificates look expired to it, and its renewed certificate looks not yet
// valid to them. While a majority agrees on a different time, the member uses that time, but only for
// certificates and for checking proposals. It never sets the system clock.

const clockLimit = 10 * time.Second // for reading the other members' clocks

// checkClock compares the local clock with those of the voters and a few observers. If the local clock is wrong, Issues
// reports the problem from then on.
func (n *Node) checkClock(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clockLimit)
	defer cancel()
	own, began := n.Keys.Clock.Own(), time.Now()
	others := panelOf(n.raft.Servers(), n.Self.ID)
	readings := n.readClocks(ctx, others)
	issue, group := "", agreedClocks(readings, len(others)+1)
	switch {
	case group == nil && (len(readings) == 0 || n.Keys.Clock.Following()):
		return // too few answers to decide
	case group == nil:
		issue = clockDisagreement(readings)
	case withSelf(group):
		n.Keys.Clock.Follow(time.Time{})
	default:
		ahead := group[len(group)/2].ahead
		n.Keys.Clock.Follow(own.Add(time.Since(began)).Add(ahead))
		issue = fmt.Sprintf("its clock is %s: set it, and run a time service (chrony, systemd-timesyncd); until then its certificates use the time of the other members", describeSkew(-ahead, group))
	}
	if before := n.clockIssue.Swap(&issue); issue != "" && (before == nil || *before != issue) {
		n.Log.Warn("clock skew between members", "found", issue)
	}
}

// Issues returns the clock problem found by checkClock, if any.
func (n *Node) Issues() []string {
	if issue := n.clockIssue.Load(); issue != nil && *issue != "" {
		return []string{*issue}
	}
	return nil
}

func (n *Node) readClocks(ctx context.Context, others []consensus.Server) (all []clockReading) {
	var mu sync.Mutex // guards all
	var wg sync.WaitGroup
	names := n.memberNames()
	for _, s := range others {
		wg.Go(func() {
			ahead, err := n.readClock(ctx, s.ID, s.Address)
			if err != nil {
				return // skip a member that is down or refuses the connection
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, clockReading{name: names[s.ID], ahead: ahead})
		})
	}
	wg.Wait()
	slices.SortFunc(all, func(a, b clockReading) int { return natural.Compare(a.name, b.name) })
	return all
}

// memberNames returns the names of the recorded members, by ID.
func (n *Node) memberNames() map[string]string {
	names := map[string]string{}
	members, err := fsm.Read(n.Store, (*fsm.View).Members)
	for _, m := range members {
		names[m.ID] = m.Name
	}
	if err != nil {
		n.Log.Debug("could not read the names of the members", "error", err)
	}
	return names
}

// readClock returns a member's clock offset, using the Date header of its response. The local clock may be
// wrong, so the member's certificate is verified as of the middle of its validity period.
func (n *Node) readClock(ctx context.Context, id, address string) (ahead time.Duration, err error) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return n.Keys.DialAt(ctx, address, port.ProtocolCall, id, func(c *x509.Certificate) time.Time { return c.NotBefore.Add(c.NotAfter.Sub(c.NotBefore) / 2) })
	}
	client := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+id+pathPing, strings.NewReader("{}")) // any path has a Date header
	if err != nil {
		return 0, err
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	theirs, err := http.ParseTime(answer.Header.Get("Date"))
	return theirs.Sub(n.Keys.Clock.Own()), err
}
