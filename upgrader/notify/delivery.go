package notify

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// deliver starts an attempt for each receiver with a pending message, unless it is busy or backing off. sleep
// is the time until the next attempt is due.
func (s *Sender) deliver(ctx context.Context, box fsm.OutboxRecord, now time.Time) (sleep time.Duration) {
	sleep = time.Hour
	for _, r := range box.Receivers {
		l := s.receivers[r.Name]
		if l == nil {
			l = &receiverState{}
			s.receivers[r.Name] = l
		}
		if l.busy {
			continue
		}
		n, d := s.next(box, r.Name)
		if n == nil {
			l.failures, l.until = 0, time.Time{}
			continue
		}
		due := l.until
		if d.Claimed != "" { // claimed by another leader, or by this one before a restart
			began := s.since(fmt.Sprint(n.ID, r.Name, d.Attempts), now)
			due = began.Add(cmp.Or(s.Patience, PostLimitFor(r)+peer.Limit))
		}
		if left := due.Sub(now); left > 0 {
			sleep = min(sleep, left)
			continue
		}
		l.busy = true
		a := fsm.SendAttempt{ID: n.ID, To: r.Name, Number: d.Attempts + 1, Member: s.Self.ID}
		go s.attempt(context.WithoutCancel(ctx), r, *n, a, l)
	}
	return sleep
}

// next returns the receiver's pending message with the fewest attempts, so that a rejected message does not
// block the others. The message that resolves a trouble is never sent before the one that announces it,
// because a pager's incident would then stay open.
func (s *Sender) next(box fsm.OutboxRecord, to string) (next *model.Notice, of model.Delivery) {
	pending := map[string]bool{} // by ID
	for i, n := range box.Notices {
		for _, d := range n.Deliveries {
			if d.To != to || d.Over {
				continue
			}
			pending[n.ID] = true
			if !pending[n.Resolves()] && (next == nil || d.Attempts < of.Attempts) {
				next, of = &box.Notices[i], d
			}
		}
	}
	return next, of
}

// attempt sends a message and records the result, even if the leader has changed meanwhile.
func (s *Sender) attempt(ctx context.Context, r model.Receiver, n model.Notice, a fsm.SendAttempt, l *receiverState) {
	defer func() { s.ended <- r.Name }()
	if err := s.Propose(ctx, fsm.OpNoticeClaim, a); err != nil {
		l.until = time.Now().Add(errorDelay)
		return // another member claimed it, or there is no leader
	}
	end := fsm.NoticeEnd{SendAttempt: a}
	err := s.send(ctx, r, n)
	if err != nil {
		l.until = time.Now().Add(retryDelay(l.failures, err))
		l.failures++
		end.Error, end.Last = err.Error(), expired(n, time.Now())
		s.Log.Warn("could not send a notification", "receiver", r.Name, "message", n.ID, "attempt", a.Number, "given-up", end.Last, "error", err)
	} else {
		l.failures, l.until = 0, time.Time{}
	}
	for range 3 { // retry across a leadership change
		if err = ledger.IgnoreConflict(s.Propose(ctx, fsm.OpNoticeEnd, end)); err == nil {
			return
		}
	}
	s.Log.Warn("could not record that a notification was sent; it will be sent again", "receiver", r.Name, "message", n.ID, "error", err)
}

func (s *Sender) send(ctx context.Context, r model.Receiver, n model.Notice) error {
	n, err := s.withAnswer(n)
	if err != nil {
		return err
	}
	n.Text = scrub.WithoutQuotes(n.Text)
	n.About.Reason = scrub.WithoutQuotes(n.About.Reason)
	return s.Poster.Send(ctx, r, n)
}

// retryDelay doubles with each failure, and is at least the receiver's Retry-After.
func retryDelay(failures int, err error) time.Duration {
	return max(min(minRetryDelay<<min(failures, 16), maxRetryDelay), min(RetryAfter(err), maxRetryAfter))
}

// expired reports whether a message is too old to be retried.
func expired(n model.Notice, now time.Time) bool {
	at := timetext.Stored(n.At)
	return !at.IsZero() && now.Sub(at) > maxAge
}
