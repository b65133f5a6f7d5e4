package notify

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/runview"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// needsOperator reports whether a person must act on a message. run is the message's run, or nil. The answer is not stored, so
// it exists at every protocol level, and for a message that an earlier release has queued.
func needsOperator(n model.Notice, run *model.Upgrade) bool {
	switch n.Type {
	case model.NoticeFailed:
		return run == nil || !kind.Of(run).Attention(run).Harmless
	case model.NoticeWaiting:
		return (&report.WaitingFor{Choices: n.About.Choices}).ForOperator()
	case model.NoticePatchNeedsOperator, model.NoticeApproval, model.NoticeMaintenance,
		model.NoticeServiceUnhealthy, model.NoticeServiceDrift, model.NoticeBackupFailed:
		return true
	}
	return false
}

// troubledRun returns the run whose failure or wait a message reports, or nil.
func troubledRun(v *fsm.View, n model.Notice) (*model.Upgrade, error) {
	if n.Type != model.NoticeFailed && n.Type != model.NoticeWaiting {
		return nil, nil
	}
	runs, err := v.Runs()
	if err != nil {
		return nil, err
	}
	history, err := v.History()
	for i := range history {
		runs = append(runs, &history[i])
	}
	if i := slices.IndexFunc(runs, func(u *model.Upgrade) bool { return u.RunID() == n.About.Upgrade }); i >= 0 {
		return runs[i], nil
	}
	return nil, err
}

// audible leaves out the messages of a quiet run that need no operator.
func audible(run *model.Upgrade, all ...model.Notice) []model.Notice {
	quiet := kind.Of(run).Attention(run).Quiet
	return slices.DeleteFunc(all, func(n model.Notice) bool { return quiet && !needsOperator(n, run) })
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
	case n.Type == model.NoticeFailed && slices.ContainsFunc(p.Runs(), mayRecover):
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
	n.Text = strings.Replace(n.Text, runview.NeedsYouLine(false), runview.NeedsYouLine(true), 1)
	if !strings.Contains(n.Text, call.Command) {
		n.Text += "\nTo do: " + call.Text
	}
	n.About.NeedsOperator = true
	if n.Type == model.NoticeFailed { // a wait has choices of its own
		n.About.Choices = []string{call.Command}
	}
	return n
}
