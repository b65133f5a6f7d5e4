package consensus

import (
	"context"
	"log/slog"

	"github.com/theseusd/theseus/store/fsm"
)

// transcript writes the steps of an upgrade to a member's log output.
type transcript struct {
	self  string // the id of this member
	leads func() bool
	log   *slog.Logger
}

// add logs the transcript lines in answers. Each member logs the lines about itself. The leader also logs
// those about the cluster and about failed members, which may be down.
func (t transcript) add(answers []fsm.Answer) {
	for _, a := range answers {
		for _, l := range a.Lines {
			if l.Member == t.self || (l.Member == "" || l.Failed) && t.leads() {
				t.write(l)
			}
		}
	}
}

func (t transcript) write(l fsm.Line) {
	level, args := slog.LevelInfo, []any{"upgrade", l.Upgrade, "step", l.Step, "from-version", l.From, "to-version", l.To}
	if l.Member != "" {
		args = append(args, "member", l.Name, "attempt", l.Attempt)
	}
	if l.Reason != "" {
		args = append(args, "reason", l.Reason)
	}
	if l.Failed {
		level = slog.LevelWarn
	}
	t.log.Log(context.Background(), level, l.Text, args...)
}
