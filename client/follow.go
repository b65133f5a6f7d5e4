package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// ErrCleared is returned by a Follower when its upgrade is unstaged or replaced.
var ErrCleared = errors.New("the upgrade was unstaged while it was followed: every member stays on the version that it runs")

// ErrDropped is returned by a Follower that waited for a package to be staged, if staging ended without
// creating an upgrade.
var ErrDropped = errors.New("the package was not staged: its upload was interrupted, refused or cancelled; see the output of the command that sent it, and stage it again")

// Follower polls an upgrade until it ends. When a member stops answering, it switches to the other
// members of the upgrade. Until and the callbacks are optional.
type Follower struct {
	Client  *Client
	Every   time.Duration   // polling interval
	Silence time.Duration   // give up after this long without an answer, plus 15 minutes if hosts may reboot
	See     func(Upgrade)   // called with each polled state, unless it is older than the last
	Lost    func(err error) // called after each failed poll

	// Until, if set, ends Run early when it returns true.
	Until func(Upgrade) bool

	// Staging, if set, makes Run wait while a package is being staged and there is no upgrade to
	// follow yet. It is called with a description on each poll.
	Staging func(what string)
}

// follow is a Follower's state between polls.
type follow struct {
	Follower
	ask  []*Client // the members to poll; the first is polled next
	last Upgrade
	seen bool

	staging bool    // the follower has waited for a package to be staged
	before  Upgrade // the previous, ended upgrade seen during that wait, if any
}

// Run returns the final state once the upgrade has finished or failed. It also waits for the last
// probes of an upgrade of services that is about to complete. A failed upgrade is not an
// error: check [Upgrade.Outcome]. The error is [ErrCleared], [ErrDropped], a [Refusal], the context's error, or
// the last failure before Silence ran out.
//
// Run confirms the end with a consistent read, because a member that has just restarted may still
// show the end of an earlier run.
func (f Follower) Run(ctx context.Context) (Upgrade, error) {
	patient := *f.Client
	patient.retryFor = 0 // polling already retries
	w := &follow{Follower: f, ask: append([]*Client{&patient}, withoutRetries(f.Client.others)...)}
	heard := time.Now()
	for {
		over, err := w.poll(ctx)
		switch {
		case over:
			return w.last, err
		case err == nil:
			heard = time.Now()
		case time.Since(heard) > f.Silence+w.rebootAllowance():
			return w.last, err
		}
		if !sleep.For(ctx, f.Every) {
			return w.last, ctx.Err()
		}
	}
}

// rebootAllowance returns the time added to Silence during a patch or a reboot. Such a run may reboot the only
// member that the follower knows.
func (w *follow) rebootAllowance() time.Duration {
	if w.last.Hosts == nil {
		return 0
	}
	return 15 * time.Minute
}

// withoutRetries returns copies of the clients that do not retry.
func withoutRetries(all []*Client) (once []*Client) {
	for _, c := range all {
		one := *c
		one.retryFor = 0
		once = append(once, &one)
	}
	return once
}

// poll polls once. If over is true, following has ended, and err is its result. Otherwise err is
// transient.
func (w *follow) poll(ctx context.Context) (over bool, err error) {
	member := w.ask[0].ForUpgrade(w.Client.upgrade).ForRun(w.Client.run)
	u, err := member.Upgrade(ctx, false)
	if err == nil && (u.Over() || w.Client.replaced(u)) || missing(err) {
		u, err = member.Upgrade(ctx, true)
	}
	switch what := beingStaged(u, err); {
	case what != "" && !w.seen && w.Staging != nil && w.Client.run == "":
		w.Staging(what)
		w.staging, w.before = true, u
		return false, nil
	case w.staging && !w.seen && (missing(err) || err == nil && u.Over() && w.before.Over() && u.Archive == w.before.Archive && u.Started == w.before.Started):
		return true, ErrDropped
	case err == nil && w.Client.replaced(u):
		return true, ErrCleared
	case err == nil && u.Past && u.Outcome == model.OutcomeStopped:
		w.take(u)
		return true, ErrCleared
	case err == nil:
		return w.take(u) || u.Past, nil
	case ctx.Err() != nil:
		return true, ctx.Err()
	case missing(err) && w.seen:
		return true, ErrCleared
	case !isTransient(err, w.seen):
		return true, err
	}
	if w.Lost != nil {
		w.Lost(err)
	}
	w.ask = append(w.ask[1:], w.ask[0])
	return false, err
}

// take accepts u, unless it is a stale state from a lagging member.
func (w *follow) take(u Upgrade) (over bool) {
	if u.Index < w.last.Index {
		return false
	}
	if !w.seen {
		w.addFallbacks(u.Nodes)
		w.Client = w.Client.ForUpgrade(cmp.Or(w.Client.upgrade, u.Archive)).ForRun(cmp.Or(w.Client.run, u.ID))
	}
	w.last, w.seen = u, true
	if w.See != nil {
		w.See(u)
	}
	confirming := u.WaitingFor != nil && u.WaitingFor.Confirming
	return u.Over() && !confirming || w.Until != nil && w.Until(u)
}

// addFallbacks adds the other members as fallback endpoints, with the same TLS settings.
func (w *follow) addFallbacks(nodes []Node) {
	for _, n := range nodes {
		if other, err := w.ask[0].at(n.API); err == nil && other.Endpoint() != w.ask[0].Endpoint() {
			w.ask = append(w.ask, other)
		}
	}
}

// beingStaged describes the package being staged, if there is no upgrade or only an ended one.
// Otherwise it returns "".
func beingStaged(u Upgrade, err error) string {
	var e *model.Error
	switch {
	case err == nil && u.Over():
		return u.Staging
	case missing(err) && errors.As(err, &e) && e.Model == "uploads":
		return strings.Join(e.Messages, "; ")
	}
	return ""
}

func missing(err error) bool {
	var e *model.Error
	return errors.As(err, &e) && e.Code == http.StatusNotFound
}
