package clock

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	limit = 10 * time.Second // for the others to say which time it is
	path  = "/ping"          // any would do
)

// Config is what a Watch is made of.
type Config struct {
	Keys  *pki.Keys
	Raft  *consensus.Raft
	Store *store.Store
	Self  string // the id of this member
	Log   *slog.Logger
}

// Watch compares the clock of one member with those of the others.
type Watch struct {
	Config
	issue atomic.Pointer[string] // what is wrong with this member's clock; nil or "": nothing
}

// Check asks the others for the time. What is wrong is in Issues from then on.
func (w *Watch) Check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	own, began := w.Keys.Clock.Own(), time.Now()
	readings, members := w.readClocks(ctx), len(w.Raft.Servers())
	issue, group := "", agreed(readings, members)
	switch {
	case group == nil && (len(readings) == 0 || w.Keys.Clock.Following()):
		return // too few answered to know better
	case group == nil:
		issue = disagreement(readings)
	case withSelf(group):
		w.Keys.Clock.Follow(time.Time{})
	default:
		ahead := group[len(group)/2].ahead
		w.Keys.Clock.Follow(own.Add(time.Since(began)).Add(ahead))
		issue = fmt.Sprintf("its clock is %s: set it, and run a time service (chrony, systemd-timesyncd); until then its certificates use the time of the other members", against(-ahead, group))
	}
	if before := w.issue.Swap(&issue); issue != "" && (before == nil || *before != issue) {
		w.Log.Warn("clock skew between members", "found", issue)
	}
}

// Issues are what people should know of this member's place in the cluster.
func (w *Watch) Issues() []string {
	if issue := w.issue.Load(); issue != nil && *issue != "" {
		return []string{*issue}
	}
	return nil
}

func (w *Watch) readClocks(ctx context.Context) (all []reading) {
	var mu sync.Mutex // held for all
	var wg sync.WaitGroup
	names := w.memberNames()
	for _, s := range w.Raft.Servers() {
		if s.ID == w.Self {
			continue
		}
		wg.Go(func() {
			ahead, err := w.readClock(ctx, s.ID, s.Address)
			if err != nil {
				return // it is down, or refuses this member: the others count
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, reading{name: names[s.ID], ahead: ahead})
		})
	}
	wg.Wait()
	slices.SortFunc(all, func(a, b reading) int { return strings.Compare(a.name, b.name) })
	return all
}

// memberNames are by id; of a member that is not on record it is empty.
func (w *Watch) memberNames() map[string]string {
	names := map[string]string{}
	err := w.Store.View(func(v *fsm.View) error {
		members, err := v.Members()
		for _, m := range members {
			names[m.ID] = m.Name
		}
		return err
	})
	if err != nil {
		w.Log.Debug("read the names of the members", "error", err)
	}
	return names
}

// readClock takes the time from the header of any answer. The member's certificate is
// checked as of a time at which it holds: which time it is, is the question.
func (w *Watch) readClock(ctx context.Context, id, address string) (ahead time.Duration, err error) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return w.Keys.DialAt(ctx, address, port.ProtocolCall, id, func(c *x509.Certificate) time.Time { return c.NotBefore.Add(c.NotAfter.Sub(c.NotBefore) / 2) })
	}
	client := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+id+path, strings.NewReader("{}"))
	if err != nil {
		return 0, err
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	theirs, err := http.ParseTime(answer.Header.Get("Date"))
	return theirs.Sub(w.Keys.Clock.Own()), err
}
