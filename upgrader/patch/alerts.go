package patch

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// queryLimit is the longest query in bytes.
const queryLimit = 4 << 10

// AlertSources returns the sources of alerts with their last answers, sorted by name.
func (s *Service) AlertSources() ([]model.AlertSourceStatus, error) {
	p, err := s.Look()
	all := []model.AlertSourceStatus{}
	for _, source := range p.Holds.Sources {
		server, err := s.alertServer(source.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, sourceStatus(p, source, server))
	}
	return all, err
}

func (s *Service) alertServer(name string) (model.AlertServer, error) {
	return fsm.Read(s.Records, func(v *fsm.View) (model.AlertServer, error) { return v.AlertServer(name) })
}

func sourceStatus(p ledger.Picture, s lease.AlertSource, server model.AlertServer) model.AlertSourceStatus {
	return model.AlertSourceStatus{AlertSource: s.AlertSource, By: s.By, Place: AlertSourcePlace(server), HasCA: server.CA != "",
		HasHeader: server.Header != "", Hosts: namesOn(p, s.On), Firing: s.Seen.Firing(), Error: s.Seen.Error}
}

// SetAlertSource sets or replaces the source with that name. An unchanged one is not written.
func (s *Service) SetAlertSource(ctx context.Context, q model.AlertSourceRequest, by string) (none model.AlertSourceStatus, err error) {
	p, err := s.lookNow(ctx)
	if err != nil {
		return none, err
	}
	c, changes, err := s.planAlertSource(ctx, p, q)
	if err == nil && changes {
		c.Source.By = by
		err = s.Propose(ctx, fsm.OpAlertsPut, c)
	}
	if err != nil {
		return none, err
	}
	status := sourceStatus(p, c.Source, c.Server)
	status.Warning = s.queryWarning(ctx, c.Server, c.Source.Query, c.Source.Seen)
	return status, nil
}

// planAlertSource returns the command for a request, and reports whether it changes anything. If so, it has asked Prometheus.
func (s *Service) planAlertSource(ctx context.Context, p ledger.Picture, q model.AlertSourceRequest) (c fsm.AlertsPut, _ bool, err error) {
	q.Query = strings.TrimSpace(q.Query)
	old := p.Holds.Source(q.Name)
	kept, err := s.alertServer(q.Name)
	if err != nil {
		return c, false, err
	}
	c = fsm.AlertsPut{Source: lease.AlertSource{AlertSource: q.AlertSource, SetAt: ledger.Stamp()}, Server: q.AlertServer}
	c.Server.Header = cmp.Or(strings.TrimSpace(q.Header), q.Header) // a blank one is refused below
	if q.URL == "" {
		c.Server = model.AlertServer{URL: kept.URL, CA: cmp.Or(q.CA, kept.CA), Header: cmp.Or(c.Server.Header, kept.Header)}
	}
	switch {
	case c.Server.URL == "":
		return c, false, model.Problemf(model.Malformed, "url: it is missing: give the address of Prometheus")
	case old != nil && old.AlertSource == q.AlertSource && c.Server == kept:
		c.Source = *old
		return c, false, nil
	case q.Query == "" || len(q.Query) > queryLimit:
		return c, false, model.Problemf(model.Malformed, "query: give 1 to %d bytes of PromQL, such as ALERTS{alertstate=\"firing\"}", queryLimit)
	case old == nil && len(p.Holds.Sources) >= lease.SourceLimit:
		return c, false, model.Problemf(model.Refused, "there are %d sources of alerts, which is the limit: "+
			"remove one with `theseus alerts remove NAME`", lease.SourceLimit)
	}
	if err := checkHold(p, "a source of alerts", q.Name, q.On); err != nil {
		return c, false, err
	}
	if err := CheckAlertSource(c.Server); err != nil {
		return c, false, model.Problemf(model.Malformed, "%v", err)
	}
	series, err := s.Prometheus(ctx, c.Server, q.Query)
	if errors.Is(err, ErrQuery) || errors.Is(err, ErrAddress) {
		return c, false, model.Problemf(model.Malformed, "%v", err)
	}
	if old != nil && old.Query == q.Query {
		c.Source.Seen = old.Seen
	}
	if c.Server.URL != kept.URL {
		c.Source.Seen.Backing = lease.Backing{}
	}
	var backing lease.Backing
	if err == nil {
		backing, err = s.checkBacking(ctx, p, c.Server, c.Source, series, 0)
	}
	if err == nil {
		err = s.doubtQuiet(ctx, c.Server, q.Query, series, 0)
	}
	a := answerOf(p, c.Source, series, err)
	a.Backing = backing
	c.Source.Seen = c.Source.Seen.After(a)
	return c, true, nil
}

func (s *Service) lookAtSource(ctx context.Context, name string) (ledger.Picture, error) {
	p, err := s.lookNow(ctx)
	if err == nil && p.Holds.Source(name) == nil {
		err = model.Problemf(model.NotFound, "there is no source of alerts %.70q: see `theseus alerts list`", name).About("alerts", name)
	}
	return p, err
}

// RemoveAlertSource removes a source with its secrets.
func (s *Service) RemoveAlertSource(ctx context.Context, name string) error {
	if _, err := s.lookAtSource(ctx, name); err != nil {
		return err
	}
	return s.Propose(ctx, fsm.OpAlertsDelete, fsm.HoldRef{Name: name})
}

// PathAlertTest asks a member to call AnswerAlertTest.
const PathAlertTest = "/alerts/test"

// TestAlertSource has every voter ask a source, because any of them may become the leader.
func (s *Service) TestAlertSource(ctx context.Context, name string) ([]model.AlertTest, error) {
	p, err := s.lookAtSource(ctx, name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*QueryTimeout)
	defer cancel()
	voters := those(byName(p.Members), func(m model.Member) bool { return !m.Observer })
	all := make([]model.AlertTest, len(voters))
	var wg sync.WaitGroup
	for i, m := range voters {
		wg.Go(func() {
			if err := s.Cluster.Call(ctx, m.ID, PathAlertTest, name, &all[i]); err != nil {
				all[i] = model.AlertTest{Firing: []model.Alert{}, Error: "the member does not answer: " + ledger.Brief(err)}
			}
			all[i].Member = m.Name
		})
	}
	wg.Wait()
	return all, nil
}

// AnswerAlertTest asks a source from this member.
func (s *Service) AnswerAlertTest(ctx context.Context, name string) (model.AlertTest, error) {
	p, err := s.lookAtSource(ctx, name)
	if err != nil {
		return model.AlertTest{}, err
	}
	server, err := s.alertServer(name)
	if err != nil {
		return model.AlertTest{}, err
	}
	source := *p.Holds.Source(name)
	seen := lease.AlertsSeen{}.After(s.askSource(ctx, p, source, 0))
	return model.AlertTest{Firing: seen.Firing(), Error: seen.Error, Warning: s.queryWarning(ctx, server, source.Query, seen)}, nil
}
