package legacy

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
)

// This file is for records about patches that were written below protocol level 11.

// AcceptAdvice follows the losses in the reason of a run that they hold up.
var AcceptAdvice = map[model.WaitCause]string{
	model.WaitNetwork: ": to accept that for all hosts, run ",
	model.WaitLosses:  ": repair that, or accept such losses for all hosts with ",
}

// HeldBy infers HostWork.Wait of a row, without its hosts.
func HeldBy(up *model.Upgrade, row model.Progress) *model.PatchWait {
	for _, reason := range []string{up.Wait.Why, row.Waits, row.Reason} {
		for cause, advice := range AcceptAdvice {
			if losses, _, found := strings.Cut(reason, advice); found {
				return &model.PatchWait{Cause: cause, Why: losses}
			}
		}
	}
	return nil
}

// RefusalWait infers PatchAttempt.Wait from the open patches and reboots, and the schedule's first hosts.
func RefusalWait(a model.PatchAttempt, runs []*model.Upgrade, first []model.Member) *model.PatchWait {
	for _, up := range runs {
		if strings.Contains(a.Refusal, target.Short(up.ID)) {
			return &model.PatchWait{Cause: model.WaitEarlierRun, Run: up.ID}
		}
	}
	w := &model.PatchWait{Cause: model.WaitRefused}
	for _, m := range first {
		if slices.ContainsFunc(m.Services, func(in model.Instance) bool { return !in.Healthy && strings.Contains(a.Refusal, in.Service) }) {
			w.Cause = model.WaitIllFirst
			w.Hosts = append(w.Hosts, m.Name)
		}
	}
	return w
}

var scheduleSet = lazyregexp.New(`^scheduled (?:security )?patches (?:with .*?"name":"([^"]+)")?`)

// ScheduleSet returns the name of the patch schedule that an audit entry sets, for a run without ScheduledPatch.SetAt.
func ScheduleSet(a model.Act) (name string, sets bool) {
	if m := scheduleSet.FindStringSubmatch(a.What); m != nil {
		return m[1], true
	}
	return "", false
}
