package patch

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

// ExportSetup returns the sections of the estate file that concern hosts, without secrets.
func (s *Service) ExportSetup() (model.Setup, error) {
	out := model.Setup{Labels: map[string]model.Labels{}}
	p, err := s.Look()
	if err != nil {
		return out, err
	}
	for id, m := range p.Members {
		if len(p.Labels[id]) > 0 {
			out.Labels[m.Name] = p.Labels[id]
		}
	}
	if err := s.exportHolds(p, &out); err != nil {
		return out, err
	}
	schedules, err := s.readSchedules()
	if err != nil {
		return out, err
	}
	out.Schedules = []model.PatchSchedule{}
	for _, one := range schedules {
		one.Window = inUTC(one.Window)
		out.Schedules = append(out.Schedules, one.PatchSchedule)
	}
	entries, err := s.Withheld()
	out.Withheld = []model.WithholdRequest{}
	for _, w := range entries {
		if w.ByHand() {
			out.Withheld = append(out.Withheld, model.WithholdRequest{Package: w.Package, Version: w.Version, Reason: w.Reason})
		}
	}
	return out, err
}

// applying is one request to apply an estate file.
type applying struct {
	*Service
	ctx        context.Context
	by         string
	now        time.Time
	have, want model.Setup
	after      model.Setup // the schedules, blackouts, alerts and withheld versions that the cluster will have
	plan       *estatefile.Plan
	p          ledger.Picture
	// relabels is set if the file changes a label. Otherwise an unchanged entry is not checked again, so that every export applies.
	relabels bool
}

// PlanSetup checks the sections of an estate file that concern hosts, and adds their changes to plan. The writes use ctx.
func (s *Service) PlanSetup(ctx context.Context, plan *estatefile.Plan, want model.Setup, by string) error {
	p, err := s.Look()
	if err != nil {
		return err
	}
	have, err := s.ExportSetup()
	if err != nil {
		return err
	}
	a := &applying{Service: s, ctx: ctx, by: by, now: time.Now(), have: have, want: want, plan: plan, p: p}
	// Selectors need the labels. Schedules come last, since one may start a patch at once.
	for _, section := range []func() error{a.versions, a.labels, a.blackouts, a.alerts, a.schedules} {
		if err := section(); err != nil {
			return err
		}
	}
	return a.warnOfEffects()
}

func (a *applying) schedules() error {
	return estatefile.Schedules.Plan(a.plan, a.want.Schedules, estatefile.Records[model.PatchSchedule]{
		Have:   a.have.Schedules,
		After:  &a.after.Schedules,
		Limit:  scheduleLimit,
		Check:  a.checkSchedule,
		Put:    func(s model.PatchSchedule) error { return a.SetSchedule(a.ctx, s, a.by) },
		Remove: func(s model.PatchSchedule) error { return a.RemoveNamedSchedule(a.ctx, s.Name, a.by) },
	})
}

func (a *applying) checkSchedule(old *model.PatchSchedule, s model.PatchSchedule) (model.PatchSchedule, error) {
	s, err := storedSchedule(s)
	if err != nil {
		return s, err
	}
	s.Window = inUTC(s.Window)
	switch {
	case old == nil || !sameSchedule(*old, s):
		return s, checkScheduled(a.p, s)
	case a.relabels:
		return *old, checkScheduled(a.p, s)
	}
	return *old, nil
}

// inUTC names the default zone in each window that has none, so that the difference shows it.
func inUTC(text string) string {
	windows := strings.Split(text, ";")
	for i, w := range windows {
		words := strings.Fields(w)
		if n := len(words); n > 0 && strings.Contains(words[n-1], ":") {
			words = append(words, "UTC")
		}
		windows[i] = strings.Join(words, " ")
	}
	return strings.Join(windows, "; ")
}

func (a *applying) versions() error {
	entries, err := a.Withheld()
	if err != nil {
		return err
	}
	limit := patch.OperatorLimit
	for _, w := range entries {
		if w.Downgraded { // fsm counts these too
			limit--
		}
	}
	checked := map[model.WithholdRequest]model.Withheld{}
	return estatefile.Withheld.Plan(a.plan, a.want.Withheld, estatefile.Records[model.WithholdRequest]{
		Have:  a.have.Withheld,
		After: &a.after.Withheld,
		Limit: limit,
		Check: func(old *model.WithholdRequest, q model.WithholdRequest) (model.WithholdRequest, error) {
			q.Reason = strings.TrimSpace(q.Reason)
			if old != nil && *old == q {
				return q, nil // an entry may outlast its package
			}
			r, err := a.planWithhold(a.ctx, q, a.by)
			if r.Warning != "" {
				a.plan.Warn(model.SectionWithheld, r.String(), r.Warning)
			}
			checked[q] = r.Withheld
			return q, err
		},
		Stays: func(q model.WithholdRequest) bool {
			name := estatefile.VersionOf(q).String()
			blamed := slices.ContainsFunc(entries, func(w model.Withheld) bool { return w.Blamed && w.String() == name })
			if blamed && a.plan.Prune {
				a.plan.Warn(model.SectionWithheld, name, "it is not pruned, because Theseus has withheld it too: only `theseus host allow` frees it")
			}
			return blamed
		},
		Put: func(q model.WithholdRequest) error { return a.putWithheld(a.ctx, checked[q]) },
		Remove: func(q model.WithholdRequest) error {
			return a.Propose(a.ctx, fsm.OpAllow, fsm.Allow{PackageVersion: estatefile.VersionOf(q), Prune: true})
		},
	})
}
