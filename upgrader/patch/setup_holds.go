package patch

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

// exportHolds adds the sources of alerts, and the blackouts that have not ended.
func (s *Service) exportHolds(p ledger.Picture, out *model.Setup) error {
	out.Blackouts = []model.Blackout{}
	for _, b := range p.Holds.Blackouts {
		if b.State(time.Now()) != model.BlackoutEnded {
			out.Blackouts = append(out.Blackouts, b.Blackout)
		}
	}
	sources, err := s.AlertSources()
	out.Alerts = []model.SetupAlerts{}
	for _, source := range sources {
		one := model.SetupAlerts{HasCA: source.HasCA, HasHeader: source.HasHeader}
		one.AlertSource = source.AlertSource
		out.Alerts = append(out.Alerts, one)
	}
	return err
}

func (a *applying) blackouts() error {
	var have, want []model.Blackout
	for _, b := range a.p.Holds.Blackouts {
		have = append(have, b.Blackout)
	}
	for _, b := range a.want.Blackouts {
		if a.isOver(b) {
			a.plan.Warn(model.SectionBlackouts, b.Name, "it has ended, and is skipped: delete it from the file")
			continue
		}
		want = append(want, b)
	}
	return estatefile.Blackouts.Plan(a.plan, want, estatefile.Records[model.Blackout]{
		Have:  have,
		After: &a.after.Blackouts,
		Limit: lease.BlackoutLimit,
		Spare: a.stayEnded(),
		Check: func(_ *model.Blackout, b model.Blackout) (model.Blackout, error) {
			b, _, err := planBlackout(a.p, b, a.now)
			if err == nil && a.relabels && timetext.Stored(b.Until).After(a.now) {
				err = checkHold(a.p, "a blackout", b.Name, b.On)
			}
			return b, err
		},
		Put: func(b model.Blackout) error {
			_, err := a.SetBlackout(a.ctx, b, a.by)
			return err
		},
		Remove: func(b model.Blackout) error {
			err := a.RemoveBlackout(a.ctx, b.Name)
			if err != nil && model.KindOf(err) == model.NotFound { // it has made room for a new one
				return nil
			}
			return err
		},
	})
}

// noteWindows names the windows that each new or changed blackout will cover.
func (a *applying) noteWindows(after guards) {
	for _, b := range a.after.Blackouts {
		if old := a.p.Holds.Blackout(b.Name); old != nil && old.Blackout == b {
			continue
		}
		for _, line := range describeWindows(after.Picture, after.schedules, b, a.now) {
			a.plan.Note(model.SectionBlackouts, b.Name, line)
		}
	}
}

// stayEnded counts the ended blackouts to which the file gives no later end.
func (a *applying) stayEnded() (n int) {
	for _, name := range a.p.Holds.Ended(a.now) {
		renews := func(b model.Blackout) bool {
			_, until, err := timetext.Dates(b.From, b.Until, time.UTC, a.now)
			return b.Name == name && err == nil && until.After(a.now)
		}
		if !slices.ContainsFunc(a.want.Blackouts, renews) {
			n++
		}
	}
	return n
}

// isOver reports whether a blackout has ended, and was in force here before someone removed it.
func (a *applying) isOver(b model.Blackout) bool {
	from, until, err := timetext.Dates(b.From, b.Until, time.UTC, a.now)
	if err != nil || until.After(a.now) || a.p.Holds.Blackout(b.Name) != nil {
		return false
	}
	return slices.ContainsFunc(a.p.Holds.Past, func(past lease.Blackout) bool {
		sameStart := from.Equal(timetext.Stored(past.From))
		return past.Name == b.Name && (b.From == "" || sameStart)
	})
}

func (a *applying) alerts() (err error) {
	have := slices.Clone(a.have.Alerts)
	for i := range have {
		have[i].AlertServer, err = a.alertServer(have[i].Name)
		if err != nil {
			return err
		}
	}
	return estatefile.Alerts.Plan(a.plan, a.want.Alerts, estatefile.Records[model.SetupAlerts]{
		Have:  have,
		After: &a.after.Alerts,
		Limit: lease.SourceLimit,
		Check: a.checkAlerts,
		Put: func(q model.SetupAlerts) error {
			_, err := a.SetAlertSource(a.ctx, q.AlertSourceRequest, a.by)
			return err
		},
		Remove: func(q model.SetupAlerts) error { return a.RemoveAlertSource(a.ctx, q.Name) },
	})
}

func (a *applying) checkAlerts(old *model.SetupAlerts, q model.SetupAlerts) (model.SetupAlerts, error) {
	var kept model.AlertServer
	if old != nil {
		kept = old.AlertServer
	}
	caIsMissing := q.HasCA && q.CA == ""
	if caIsMissing || slices.Equal(strings.Fields(q.CA), strings.Fields(kept.CA)) {
		q.CA = kept.CA
	}
	headerIsMissing := q.HasHeader && q.Header == ""
	if headerIsMissing || strings.TrimSpace(q.Header) == kept.Header {
		q.Header = kept.Header
	}
	switch {
	case q.URL == "" && kept.URL == "":
		return q, estatefile.NoURL()
	case q.HasCA && q.CA == "":
		return q, model.Problemf(model.Refused, "the cluster has no CA for it: create the file that ca-file names, or delete that key")
	case q.HasHeader && q.Header == "":
		return q, model.Problemf(model.Refused, "the cluster has no header for it: create the file that header-file names, or delete that key")
	case q.URL == "":
		q.URL = kept.URL // a request without a URL would keep the CA and the header too
	}
	c, changes, err := a.planAlertSource(a.ctx, a.p, q.AlertSourceRequest)
	if err == nil && a.relabels {
		err = checkHold(a.p, "a source of alerts", q.Name, q.On)
	}
	if changes && c.Source.Seen.Error != "" {
		a.plan.Warn(model.SectionAlerts, q.Name, "it holds its hosts while its alerts are unknown: "+c.Source.Seen.Error)
	} else if firing := c.Source.Seen.Firing(); changes && len(firing) > 0 {
		a.plan.Warn(model.SectionAlerts, q.Name, "its query returns "+firing[0].Series+" now, and holds its hosts while it returns any series")
	} else if changes {
		if warning := a.queryWarning(a.ctx, c.Server, c.Source.Query, c.Source.Seen); warning != "" {
			a.plan.Warn(model.SectionAlerts, q.Name, warning)
		}
	}
	q.AlertSource = c.Source.AlertSource
	return q, err
}
