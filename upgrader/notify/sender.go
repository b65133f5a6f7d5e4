package notify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/report"
)

// Courier sends one message to one receiver.
type Courier interface {
	Send(ctx context.Context, r model.Receiver, n model.Notice) error
}

// Hosts knows why patching needs a person.
type Hosts interface {
	Patching(now time.Time) (model.Patching, error)
}

const (
	waitDebounce    = 3 * time.Second        // how long an upgrade must wait before that is announced
	repairDebounce  = 35 * time.Second       // how long the failed host of a scheduled patch may take to report its health
	shutdownGrace   = 2 * time.Second        // for sends in flight when this member stops
	minPassInterval = 200 * time.Millisecond // most changes of the records do not concern an upgrade
	errorDelay      = time.Second            // before the next pass after an error
	minRetryDelay   = time.Second            // after the first failure; doubles with each further one
	maxRetryDelay   = 5 * time.Minute
	maxRetryAfter   = time.Hour // the longest Retry-After that is honoured
	maxAge          = 24 * time.Hour
)

// Sender sends messages while this member is the leader.
type Sender struct {
	*node.Node
	Poster Courier
	Hosts  Hosts // optional
	// Patience is how long to wait for the result of an attempt that a leader has claimed, before retrying. 0
	// means the longest time that an attempt can take.
	Patience time.Duration

	past      []*model.Upgrade          // the entries of the history whose messages may not be on record yet
	pastKey   string                    // the newest key in the history
	held      map[string]time.Time      // since when each message of heldUp has been due without a break
	made      map[string]bool           // IDs of the messages seen on record since this member became leader
	seen      map[string]time.Time      // when a message or claim was first seen
	receivers map[string]*receiverState // by name
	ended     chan string               // receives a receiver's name when an attempt ends
}

// receiverState is the delivery state of one receiver.
type receiverState struct {
	busy     bool
	failures int
	until    time.Time // end of the backoff
}

// New returns a Sender. Call Run to start it.
func New(n *node.Node, poster Courier, hosts Hosts) *Sender {
	s := &Sender{Node: n, Poster: poster, Hosts: hosts, ended: make(chan string, fsm.ReceiversMost)}
	s.reset()
	return s
}

// reset clears the cached state while this member is not the leader, because another leader may change the
// records. Receivers with a send in flight stay marked as busy.
func (s *Sender) reset() {
	s.past, s.pastKey, s.made, s.seen = nil, "", map[string]bool{}, map[string]time.Time{}
	s.held = nil
	busy := map[string]*receiverState{}
	for name, l := range s.receivers {
		if l.busy {
			busy[name] = &receiverState{busy: true}
		}
	}
	s.receivers = busy
}

// Run sends messages until ctx is done.
func (s *Sender) Run(ctx context.Context) error {
	for lastErr := ""; ; {
		changed, led := s.Records.Changed(), s.Cluster.Leadership()
		delay, err := s.runPass(ctx, time.Now())
		if err == nil {
			lastErr = ""
		}
		if err != nil && ctx.Err() == nil {
			if err.Error() != lastErr {
				lastErr = err.Error()
				s.Log.Warn("could not send notifications; trying again", "error", err)
			}
			delay = errorDelay
		}
		if !s.Cluster.Leading() {
			changed = nil // a follower need not wake up for writes
		}
		select {
		case <-ctx.Done():
			s.wait()
			return ctx.Err()
		case <-changed:
		case <-led:
		case name := <-s.ended:
			s.receivers[name].busy = false
			continue
		case <-time.After(delay):
		}
		sleep.For(ctx, minPassInterval)
	}
}

// wait gives sends in flight a moment to finish, because the result of an interrupted send is unknown.
func (s *Sender) wait() {
	limit := time.After(shutdownGrace)
	for _, l := range s.receivers {
		if !l.busy {
			continue
		}
		select {
		case <-s.ended:
		case <-limit:
			return
		}
	}
}

// runPass records new messages and starts the attempts that are due. delay is the time until the next pass if
// nothing changes.
func (s *Sender) runPass(ctx context.Context, now time.Time) (delay time.Duration, err error) {
	const idle = time.Hour
	if !s.Cluster.Leading() {
		s.reset()
		return idle, nil
	}
	p, box, err := s.snapshot()
	if errors.Is(err, fsm.ErrNotFound) {
		return idle, nil // there are no records yet
	}
	if err != nil {
		return 0, err
	}
	soon, added := idle, false
	if slices.ContainsFunc(p.Runs, func(u *model.Upgrade) bool { return u.Status() == "working" }) {
		soon = time.Minute // an obstacle ages, and a window opens, without a change of the records
	}
	for _, n := range slices.Concat(dueNotices(p, s.past...), s.lasting(heldUp(p), now), maintenanceReminder(p, now)) {
		if s.made[n.ID] || box.Has(n.ID) {
			s.made[n.ID] = true
			continue
		}
		if left := s.since(n.ID, now).Add(debounce(p, n)).Sub(now); left > 0 {
			soon = min(soon, left)
			continue
		}
		n, err := s.withText(p, n)
		if err != nil {
			return 0, err
		}
		err = s.Propose(ctx, fsm.OpNoticePut, fsm.NoticePut{Notice: n})
		if err != nil && !errors.Is(err, fsm.ErrExists) {
			return 0, err
		}
		added = true
	}
	s.past = nil
	if added {
		if _, box, err = s.snapshot(); err != nil {
			return 0, err
		}
	}
	return min(soon, s.deliver(ctx, box, now)), nil
}

// lasting returns those of the messages that have been due for report.BlockedThreshold.
func (s *Sender) lasting(due []model.Notice, now time.Time) []model.Notice {
	before := s.held
	s.held = map[string]time.Time{}
	for _, n := range due {
		s.held[n.ID] = cmp.Or(before[n.ID], now)
	}
	return slices.DeleteFunc(due, func(n model.Notice) bool { return now.Sub(s.held[n.ID]) < report.BlockedThreshold })
}

// since returns the time at which a key was first seen.
func (s *Sender) since(what string, now time.Time) time.Time {
	if _, known := s.seen[what]; !known {
		s.seen[what] = now
	}
	return s.seen[what]
}

func (s *Sender) snapshot() (p ledger.Picture, box fsm.OutboxRecord, err error) {
	err = s.Records.View(func(v *fsm.View) error {
		if p, err = ledger.Read(v); err != nil {
			return err
		}
		newest, key, err := fsm.Past{View: v}.Since(s.pastKey)
		if err != nil {
			return err
		}
		s.past = append(s.past, newest...)
		s.pastKey = key
		box, err = fsm.Past{View: v}.Outbox()
		return err
	})
	return p, box, err
}
