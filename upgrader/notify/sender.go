package notify

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/fsm/outbox"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// Records are the cluster's records, as this member has them.
type Records interface {
	ledger.Records
	// Changed is closed at the next change of the records.
	Changed() <-chan struct{}
}

// Cluster is what a Sender asks of the member's place in the cluster.
type Cluster interface {
	ledger.Proposer
	peer.Caller
	// ReadIndex returns when the local store is as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error
	Leading() bool
	// Leadership is closed at the next change of Leading.
	Leadership() <-chan struct{}
}

// Poster sends one message to one receiver.
type Poster interface {
	Send(ctx context.Context, r model.Receiver, n model.Notice) error
}

// Config is what a Sender is made of.
type Config struct {
	Self    model.Member
	Records Records
	Cluster Cluster
	Poster  Poster
	// Patience is how long an attempt may be without an end on record until another follows it;
	// 0 is as long as one can take.
	Patience time.Duration
	Log      *slog.Logger
}

const (
	stands     = 3 * time.Second        // that an upgrade waits, before it is a message
	farewell   = 2 * time.Second        // for what is being sent when this member stops
	restPause  = 200 * time.Millisecond // between two looks at least: most changes are none of an upgrade
	errorDelay = time.Second            // before the next pass after an error
	restLeast  = time.Second            // after the first failure; twice as long after each that follows
	restMost   = 5 * time.Minute
	askedMost  = time.Hour // the longest Retry-After that is honoured
	giveUpPast = 24 * time.Hour
)

// Sender sends messages while this member leads. One goroutine runs it.
type Sender struct {
	Config
	past      *model.Upgrade       // the newest of the history
	pastKey   string               // there
	made      map[string]bool      // messages that were on record since this member leads, by id
	seen      map[string]time.Time // since when something has stood
	receivers map[string]*line     // by name
	ended     chan string          // receivers to which an attempt has ended
}

// line is how this member stands with a receiver.
type line struct {
	busy     bool
	failures int
	until    time.Time // that it is left alone
}

// New makes a Sender. Run it.
func New(c Config) *Sender {
	s := &Sender{Config: c, ended: make(chan string, outbox.ReceiversMost)}
	s.forget()
	return s
}

func (s *Sender) ledger() ledger.Ledger {
	return ledger.Ledger{Records: s.Records, Proposer: s.Cluster}
}

// forget is for a member that does not lead, or not yet: others may do something else. Who is
// being sent something stays.
func (s *Sender) forget() {
	s.past, s.pastKey, s.made, s.seen = nil, "", map[string]bool{}, map[string]time.Time{}
	busy := map[string]*line{}
	for name, l := range s.receivers {
		if l.busy {
			busy[name] = &line{busy: true}
		}
	}
	s.receivers = busy
}

// Run sends messages for as long as ctx lasts.
func (s *Sender) Run(ctx context.Context) error {
	for told := ""; ; {
		changed, led := s.Records.Changed(), s.Cluster.Leadership()
		nap, err := s.attend(ctx, time.Now())
		if err == nil {
			told = ""
		}
		if err != nil && ctx.Err() == nil {
			if err.Error() != told {
				told = err.Error()
				s.Log.Warn("could not send notifications; trying again", "error", err)
			}
			nap = errorDelay
		}
		if !s.Cluster.Leading() {
			changed = nil // it has nothing to do before it leads: a write need not wake it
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
		case <-time.After(nap):
		}
		select {
		case <-ctx.Done():
		case <-time.After(restPause):
		}
	}
}

// wait has what is being sent end, for a moment: of what is cut nobody knows whether it arrived.
func (s *Sender) wait() {
	limit := time.After(farewell)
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

// attend puts new messages on record, and begins the attempts that are due. nap is for how long
// nothing else is, unless something changes.
func (s *Sender) attend(ctx context.Context, now time.Time) (nap time.Duration, err error) {
	const idle = time.Hour
	if !s.Cluster.Leading() {
		s.forget()
		return idle, nil
	}
	p, box, err := s.look()
	if errors.Is(err, fsm.ErrNotFound) || err == nil && fsm.Gate(fsm.OpNoticePut, p.Cluster) != nil {
		return idle, nil // there are no records yet, or an older member could not read them
	}
	if err != nil {
		return 0, err
	}
	soon, news := idle, false
	for _, n := range occasions(p, s.past) {
		if s.made[n.ID] || box.Has(n.ID) {
			s.made[n.ID] = true
			continue
		}
		if left := s.since(n.ID, now).Add(stands).Sub(now); n.Type == model.NoticeWaiting && left > 0 {
			soon = min(soon, left)
			continue
		}
		err := s.ledger().Propose(ctx, fsm.OpNoticePut, fsm.NoticePut{Notice: n})
		if err != nil && !errors.Is(err, fsm.ErrExists) {
			return 0, err
		}
		news = true
	}
	if news {
		if _, box, err = s.look(); err != nil {
			return 0, err
		}
	}
	return min(soon, s.deliver(ctx, box, now)), nil
}

// since is when something was seen first.
func (s *Sender) since(what string, now time.Time) time.Time {
	if _, known := s.seen[what]; !known {
		s.seen[what] = now
	}
	return s.seen[what]
}

func (s *Sender) look() (p ledger.Picture, box outbox.Box, err error) {
	err = s.Records.View(func(v *fsm.View) error {
		if p, err = ledger.Read(v); err != nil {
			return err
		}
		newest, key, err := fsm.Past{View: v}.Newest(s.pastKey)
		if err != nil {
			return err
		}
		if newest != nil {
			s.past, s.pastKey = newest, key
		}
		box, err = fsm.Past{View: v}.Outbox()
		return err
	})
	return p, box, err
}
