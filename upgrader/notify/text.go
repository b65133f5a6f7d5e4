package notify

import (
	"slices"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// withText gives a new message its text, unless it has one. That reads large records, so it is not done for each message
// that is due.
func (s *Sender) withText(p ledger.Picture, n model.Notice) (model.Notice, error) {
	runs := slices.Concat(p.Runs, s.past)
	i := slices.IndexFunc(runs, func(u *model.Upgrade) bool { return u != nil && u.RunID() == n.About.Upgrade })
	if n.Text != "" || i < 0 {
		return n, nil
	}
	err := s.Records.View(func(v *fsm.View) (err error) {
		if p.Troubles, err = v.Troubles(); err != nil {
			return err
		}
		p.LeftOut, err = ledger.ReadLeftOut(v, runs[i])
		return err
	})
	if err != nil {
		return n, err
	}
	n.Text, err = textOf(p, runs[i])
	return n, err
}

// textOf returns the summary of a run, which may be from the history. It quotes no output of a migration or a backup.
func textOf(p ledger.Picture, u *model.Upgrade) (string, error) {
	var run view.Run
	if slices.Contains(p.Runs, u) {
		run = report.View(p, u)
	} else {
		run = report.PastView(p, *u)
	}
	run, err := scrub.WithoutQuotesIn(run)
	if err != nil {
		return "", err
	}
	return view.Summarize(run).Text() + "\nRun: " + target.Short(u.ID) + ", " + subject(u), nil
}
