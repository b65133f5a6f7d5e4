package notify

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// announcesFault reports whether a message of its kind asks a person to act. run is the message's run, or nil. When a run's
// message is sent, the run's status has the last word.
func announcesFault(n model.Notice, run *model.Upgrade) bool {
	switch n.Type {
	case model.NoticeFailed:
		return run == nil || !kind.Of(run).Attention(run).Harmless
	case model.NoticeWaiting:
		return !slices.Contains(n.About.Choices, spec.Wait.String()) // a queued message has only the promised keyword
	case model.NoticePatchNeedsOperator, model.NoticeApproval, model.NoticeMaintenance,
		model.NoticeServiceUnhealthy, model.NoticeServiceDrift, model.NoticeBackupFailed:
		return true
	}
	return false
}

// withAnswer says in a message whether a person must act now. The answer is not stored, so it exists at every protocol
// level, and for a message that an earlier release has queued.
func (s *Sender) withAnswer(n model.Notice) (model.Notice, error) {
	ofRun := []string{model.NoticeFailed, model.NoticeWaiting, model.NoticeRolledBack, model.NoticeFinished}
	if !slices.Contains(ofRun, n.Type) {
		n.About.NeedsOperator = announcesFault(n, nil)
		return n, nil
	}
	p, err := s.Look()
	if err != nil {
		return n, err
	}
	isRun := func(u *model.Upgrade) bool { return u.RunID() == n.About.Upgrade }
	i := slices.IndexFunc(p.Runs, isRun)
	if i < 0 {
		return s.withPastAnswer(p, n)
	}
	run := p.Runs[i]
	if p, err = report.WithAlarms(p, s.Records, s.calls, run); err != nil {
		return n, err
	}
	return withCall(withNeed(n, report.NeedsPerson(p, run)), run, p.Calls), nil
}

// withPastAnswer is withAnswer for a run that has left the record.
func (s *Sender) withPastAnswer(p ledger.Picture, n model.Notice) (model.Notice, error) {
	past, err := fsm.Read(s.Records, (*fsm.View).History)
	if err != nil {
		return n, err
	}
	run, found := fsm.HistoryItem(past, n.About.Upgrade)
	if !found { // it has left the history too, so only the message's type is known
		return withNeed(n, announcesFault(n, nil)), nil
	}
	if p, err = report.WithAlarms(p, s.Records, s.calls, &run); err != nil {
		return n, err
	}
	return withCall(withNeed(n, report.PastView(p, run).NeedsOperator), &run, p.Calls), nil
}

func (s *Sender) calls(now time.Time) ([]model.OperatorCall, error) {
	if s.Hosts == nil {
		return nil, nil
	}
	patching, err := s.Hosts.Patching(now)
	return patching.Calls, err
}

// withNeed puts the answer into a message's data and its text, which was written when the message was queued.
func withNeed(n model.Notice, needed bool) model.Notice {
	n.About.NeedsOperator = needed
	n.Text = strings.Replace(n.Text, view.NeedsYouLine(!needed), view.NeedsYouLine(needed), 1)
	return n
}

// audible leaves out the messages of a quiet run that need no operator.
func audible(run *model.Upgrade, all ...model.Notice) []model.Notice {
	quiet := kind.Of(run).Attention(run).Quiet
	return slices.DeleteFunc(all, func(n model.Notice) bool { return quiet && !announcesFault(n, run) })
}

// debounce returns how long a message must have been due before it is queued.
func debounce(p ledger.Picture, n model.Notice) time.Duration {
	mayRecover := func(u *model.Upgrade) bool {
		attention := kind.Of(u).Attention(u)
		return u.RunID() == n.About.Upgrade && attention.Patient && !attention.Harmless
	}
	switch {
	case n.Type == model.NoticeWaiting:
		return waitDebounce
	case n.Type == model.NoticeFailed && slices.ContainsFunc(p.Runs, mayRecover):
		return repairDebounce
	}
	return 0
}

// withCall adds the command of a run's call to its message, so that the first message has it too.
func withCall(n model.Notice, run *model.Upgrade, calls []model.OperatorCall) model.Notice {
	i := slices.IndexFunc(calls, func(call model.OperatorCall) bool { return call.Run == run.ID })
	if i < 0 {
		return n
	}
	call := calls[i]
	if !strings.Contains(n.Text, call.Command) {
		n.Text += "\nTo do: " + call.Text
	}
	if n.Type == model.NoticeFailed { // a wait has choices of its own
		n.About.Choices = []string{call.Command}
	}
	return n
}
