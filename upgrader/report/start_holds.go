package report

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// addStartHolds adds the blackouts and the alerts that would refuse the start which w offers. The offered command
// then has the flags that it needs.
func addStartHolds(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) {
	start := kind.Command(up, "start")
	i := slices.IndexFunc(w.Options, func(c choice) bool { return strings.HasPrefix(c.Command, start) })
	if i < 0 {
		return
	}
	options := up.Options // a run without a package is repeated with its options
	if kind.Of(up).HasPackage {
		options = model.Options{Exclude: up.Options.Exclude}
	}
	holds := p.HoldsOnStart(up, options, time.Now())
	if len(holds) == 0 {
		return
	}
	w.StartHolds = holdsText(p, holds)
	command := w.Options[i].Command
	for _, h := range holds {
		if flag := " --ignore " + h.Finding(); !strings.Contains(command, flag) {
			command += flag
		}
	}
	w.Options[i] = offer(command, "only if it is urgent; otherwise start it later")
}

// addScheduleHolds adds the blackouts that will hold the first turn of a scheduled start. Alerts may end before it.
func addScheduleHolds(p ledger.Picture, up *model.Upgrade, w *view.WaitingFor) {
	s := up.Schedule
	_, at, err := rollout.HourOf(s, time.Now())
	if err != nil {
		return // the leader reports a schedule that it cannot read
	}
	for _, h := range p.HoldsOnStart(up, s.Options, at) {
		if h.Cause == model.WaitBlackout {
			w.Subject += andFor + holdText(p, h)
		}
	}
}

func holdsText(p ledger.Picture, holds []lease.RunHold) string {
	var all []string
	for _, h := range holds {
		all = append(all, holdText(p, h))
	}
	return strings.Join(all, andFor)
}
