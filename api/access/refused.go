package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Refused requests are cheap to send, so they are aggregated by kind and network instead of logged one by
// one.
const (
	failedLogin    = "failed login"
	throttledLogin = "throttled login" // refused because too many logins had failed
	RefusedJoin    = "refused join"
	lackedRole     = "refused request"
)

const (
	refusalsInterval     = time.Minute // interval between audit lines
	refusalsLines        = 5           // lines per interval and member
	refusalsKept         = 1024        // counters in memory, by kind and network
	refusalsFlushTimeout = time.Second // timeout for the final lines at shutdown
	nameLimit            = 64          // bytes of a client-supplied name
	reasonLimit          = 300
)

// refusal is the key of a counter. The zero key counts the refusals that get no counter of their own.
type refusal struct {
	kind string
	from netip.Prefix
}

type refusalCount struct {
	count       int
	first, last time.Time
	by          string // the name that the last sender claimed, and why it was refused
}

// and merges two counters, keeping the details of the later one.
func (t refusalCount) and(o refusalCount) refusalCount {
	switch {
	case t.count == 0:
		return o
	case o.count == 0:
		return t
	case o.last.Before(t.last):
		t, o = o, t
	}
	o.count += t.count
	if t.first.Before(o.first) {
		o.first = t.first
	}
	return o
}

// refusals holds the counters that have not been written yet.
type refusals struct {
	mu   sync.Mutex // guards the fields below
	sums map[refusal]refusalCount
}

func (r *refusals) add(what refusal, t refusalCount) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.sums[what]; !known && len(r.sums) >= refusalsKept {
		what = refusal{}
	}
	r.sums[what] = r.sums[what].and(t)
}

// take removes and returns the largest counters, with all others merged into one.
func (r *refusals) take() map[refusal]refusalCount {
	r.mu.Lock()
	all := r.sums
	r.sums = map[refusal]refusalCount{}
	r.mu.Unlock()
	if len(all) <= refusalsLines {
		return all
	}
	largest := slices.SortedFunc(maps.Keys(all), func(a, b refusal) int {
		return cmp.Or(cmp.Compare(all[b].count, all[a].count), all[a].first.Compare(all[b].first))
	})
	rest := all[refusal{}]
	delete(all, refusal{})
	for _, what := range largest[refusalsLines-1:] {
		rest = rest.and(all[what])
		delete(all, what)
	}
	all[refusal{}] = rest
	return all
}

// Refused counts a refused request. by is the name that its sender claims, and why adds detail to kind.
func (a *Control) Refused(r *http.Request, kind, by string, why error) {
	now := time.Now()
	t := refusalCount{count: 1, first: now, last: now, by: by}
	if why != nil {
		t.by += ": " + natural.Cut(why.Error(), reasonLimit)
	}
	a.refused.add(refusal{kind, graceful.Network(rest.RemoteHost(r))}, t)
}

// refusedLogin counts a request whose credentials were refused.
func (a *Control) refusedLogin(r *http.Request, err error) {
	name, _, basic := r.BasicAuth()
	_, token := bearer(r)
	if !basic && !token {
		return
	}
	by := "with a token"
	switch {
	case basic && tokenShaped(name): // many programs send a token as the user name; keep it out of the audit trail
		by = "with a token as the user"
	case basic:
		by = "as " + Quoted(name)
	}
	var throttled *rest.Refusal
	switch {
	case errors.As(err, &throttled):
		a.Refused(r, throttledLogin, by, nil)
	case model.KindOf(err) == model.Unauthorized:
		a.Refused(r, failedLogin, by, nil)
	}
}

// Quoted truncates and quotes an untrusted name for the log and the audit trail.
func Quoted(name string) string { return strconv.QuoteToASCII(natural.Cut(name, nameLimit)) }

// Run writes the refusal counters every minute until ctx is done.
func (a *Control) Run(ctx context.Context) error {
	every := time.NewTicker(refusalsInterval)
	defer every.Stop()
	for {
		select {
		case <-every.C:
			a.writeRefused(ctx)
		case <-ctx.Done():
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), refusalsFlushTimeout)
			defer cancel()
			a.writeRefused(last)
			return ctx.Err()
		}
	}
}

// writeRefused writes each counter to the log and the audit trail. A counter that cannot be committed is kept
// for the next time.
func (a *Control) writeRefused(ctx context.Context) {
	var failed error
	for what, t := range a.refused.take() {
		act := a.actOf(what, t)
		a.config.Log.Warn("requests were refused", "what", act.What, "from", act.From, "first", act.Sum.First, "last", act.Sum.Last)
		if failed == nil {
			failed = a.line(ctx, act)
		}
		if failed != nil {
			a.refused.add(what, t)
		}
	}
	if failed != nil {
		a.config.Log.Warn("could not record refused requests in the audit trail yet", "error", failed)
	}
}

func (a *Control) actOf(what refusal, t refusalCount) model.Act {
	summary := fmt.Sprintf("%s, the last %s", model.Counted(t.count, what.kind), t.by)
	from := what.from.Addr().String()
	switch {
	case what == refusal{}:
		summary, from = model.Counted(t.count, "refused request")+" from other addresses", "many"
	case !what.from.IsSingleIP():
		from = what.from.String()
	}
	return model.Act{Actor: model.Actor{By: "no login", From: from, Through: a.config.Through}, Class: model.AuditRefused, What: summary,
		Sum: &model.Sum{Count: t.count, First: t.first.UTC().Format(time.RFC3339), Last: t.last.UTC().Format(time.RFC3339)}}
}
