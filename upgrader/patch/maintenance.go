package patch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
)

// reasonLimit is the longest reason of a maintenance, in bytes.
const reasonLimit = 500

// Maintenance returns a host's maintenance. The error is NotFound if it has none.
func (s *Service) Maintenance(name string) (model.Maintenance, error) {
	p, m, err := s.lookAt(name)
	if err != nil {
		return model.Maintenance{}, err
	}
	own := p.MaintenanceOf(m.ID)
	if own == nil {
		return model.Maintenance{}, model.Problemf(model.NotFound, "%s is not in maintenance", m.Name).About("maintenance", m.Name)
	}
	return *shown(*own), nil
}

// shown returns a maintenance for the API. Clients of every release take the step entered as the permission to
// take the host down, so a host that serves again is shown as entering.
func shown(m model.Maintenance) *model.Maintenance {
	if m.Serving && m.Step == model.MaintenanceEntered {
		m.Step = model.MaintenanceEntering
	}
	return &m
}

// Enter begins a host's maintenance, unless the same operator has already begun it for the same reason. The
// operator may work on the host once the step is model.MaintenanceEntered. A Conflict error is temporary, and
// says what to wait for.
func (s *Service) Enter(ctx context.Context, name string, q model.MaintenanceRequest, by string) error {
	if q.Reason = strings.TrimSpace(q.Reason); q.Reason == "" || len(q.Reason) > reasonLimit || strings.ContainsFunc(q.Reason, unicode.IsControl) {
		return model.Problemf(model.Malformed, "reason: give one line of up to %d bytes, which tells others why the host is out", reasonLimit)
	}
	p, m, err := s.lookAt(name)
	if err != nil {
		return err
	}
	exclude, err := findAll(p, q.Exclude)
	if err != nil {
		return err
	}
	wanted := model.Maintenance{ID: fsm.New(fsm.OpMaintenanceEnter, nil).ID, Member: m.ID, By: by, Reason: q.Reason,
		Stop: q.Stop, Exclude: exclude, IgnoreQuorum: q.IgnoreQuorum, Beside: q.Beside}
	old := p.MaintenanceOf(m.ID)
	if old == nil && !q.Beside {
		old = p.OldestMaintenance()
	}
	switch {
	case old == nil, wanted.Repeats(*old) && old.Step == model.MaintenanceExiting:
	case !wanted.Repeats(*old):
		return model.Problemf(model.Conflict, "%s", report.MaintenanceText(p, old))
	case q.Stop && !old.Stop:
		return model.Problemf(model.Refused, "%s; that maintenance does not stop the services: end it first, or leave out --stop", report.MaintenanceText(p, old))
	case old.Step == model.MaintenanceEntering && (!slices.Equal(exclude, old.Exclude) || q.IgnoreQuorum != old.IgnoreQuorum || q.Beside != old.Beside):
		return model.Problemf(model.Refused, "%s; that maintenance was requested with other values of --exclude, --ignore or --beside: end it first", report.MaintenanceText(p, old))
	default:
		return nil
	}
	c := fsm.MaintenanceEnter{Maintenance: wanted, Note: fmt.Sprintf("began the maintenance of %s: %q", m.Name, q.Reason)}
	if err := s.admit(&c, p); err != nil {
		return err
	}
	err = s.Propose(ctx, fsm.OpMaintenanceEnter, c)
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "a run or another maintenance has begun meanwhile: see `theseus host list`, and try again")
	}
	return err
}

// admit returns an error unless a maintenance may begin beside the other work, and adds to c what it has accepted.
func (s *Service) admit(c *fsm.MaintenanceEnter, p ledger.Picture) error {
	estate := p.Estate()
	m := &c.Maintenance
	for _, a := range p.ServiceData.Attempts {
		if a.Member == m.Member {
			return model.Problemf(model.Conflict, "the migration %s of %s runs on %s: wait for its end, "+
				"or kill it with `theseus jobs cancel %s`", a.Name, a.Service, a.Host, a.Job)
		}
	}
	for _, up := range estate.Runs {
		soaks := up.Turn == nil && up.Phase == model.PhaseFinished
		switch {
		case !fsm.BarsMaintenance(estate, up):
		case soaks && lease.Reserves(up, m.Member):
			return model.Problemf(model.Conflict, "%s is not completed, and would treat a restart as a failure: "+
				"wait for its completion, or run `%s`", kind.Of(up).Name(up.Archive), kind.Command(up, "complete"))
		case p.Active(up, time.Now()) && (!m.Beside || kind.Of(up).MovesCluster):
			return model.Problemf(model.Conflict, "%s is in progress: wait for its end, or pause it with `theseus run pause %s`",
				kind.Of(up).Name(up.Archive), up.ID)
		default:
			c.Beside = append(c.Beside, up.ID)
		}
	}
	if m.Beside {
		c.Seen.Voters = s.Cluster.Voters() // the host itself asks for the health of its neighbours before it enters
	}
	if hold := estate.Rule(lease.Lease{Maintenance: m}, c.Seen).Hold(m.Member, true); hold.Why != "" {
		return model.Problemf(model.Conflict, "%s must wait: %s", estate.Members[m.Member].Name, hold.Why)
	}
	found, err := control.Restarting(s.Records)
	return cmp.Or(err, preflight.Refuse(found))
}

// Exit asks a host to end its maintenance, if it has one. The maintenance lasts until the host is healthy.
func (s *Service) Exit(ctx context.Context, name string) error {
	p, m, err := s.lookAt(name)
	if own := p.MaintenanceOf(m.ID); err != nil || own == nil || own.Step == model.MaintenanceExiting {
		return err
	}
	return ledger.IgnoreConflict(s.Propose(ctx, fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: m.ID, Note: "asked " + m.Name + " to end its maintenance"}))
}

// Withdraw deletes the maintenance with this ID while it is still entering. Otherwise it changes nothing, and
// the error is of the kind Conflict.
func (s *Service) Withdraw(ctx context.Context, name, id string) error {
	if id == "" {
		return model.Problemf(model.Malformed, "withdraw: give the ID of the maintenance")
	}
	_, m, err := s.lookAt(name)
	if err != nil {
		return err
	}
	err = s.Propose(ctx, fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: m.ID, Withdraw: id, Note: "withdrew the request for the maintenance of " + m.Name})
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "%s is not entering a maintenance with that ID: see `theseus host list`", m.Name)
	}
	return err
}

// GiveUp ends a host's turn or maintenance without waiting for the host. Giving up a turn fails the run. If the
// host has neither a turn nor a maintenance, GiveUp drops the unprepare commands that keep failing on it.
// It also takes the attempts at migrations as gone, unless the host answers.
func (s *Service) GiveUp(ctx context.Context, name, by string) error {
	p, m, err := s.lookAt(name)
	for _, a := range p.ServiceData.Attempts {
		if err != nil && a.Host == name { // a removal does not show that the host is off
			m, err = model.Member{ID: a.Member, Name: a.Host}, nil
		}
	}
	if err != nil {
		return err
	}
	c := fsm.HostRef{Member: m.ID, By: by, Note: m.Name + ": given up by " + by}
	i := slices.IndexFunc(p.ServiceData.Attempts, func(a model.Attempt) bool { return a.Member == m.ID })
	c.Answers = i >= 0 && s.answers(ctx, m.ID)
	err = s.Propose(ctx, fsm.OpHostGiveUp, c)
	if err != nil && c.Answers {
		a := p.ServiceData.Attempts[i]
		return model.Problemf(model.Conflict, "%s answers, so its migration %s may still run there: wait for its end, "+
			"or kill it with `theseus jobs cancel %s`", m.Name, a.Name, a.Job)
	}
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "%s is not in maintenance, and has no turn in a patch or a reboot: see `theseus host list`", m.Name)
	}
	return err
}

// answers reports whether the daemon of a member can be reached, healthy or not.
func (s *Service) answers(ctx context.Context, member string) bool {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	_, err := peer.Ask(ctx, s.Cluster, member)
	return err == nil || peer.IsAnswer(err)
}
