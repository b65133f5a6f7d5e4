package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Start starts or schedules the staged upgrade, or retries a failed one, with the options in body.
// During a running upgrade it changes nothing, and fails only if the options differ.
func (s *Service) Start(ctx context.Context, body []byte, by string) error {
	o, err := ParseStart(body, time.Now())
	if err != nil {
		return err
	}
	p, up, err := s.lookFor(ctx, true)
	if err != nil {
		return err
	}
	later, extent := !o.At.IsZero() || !rollout.InWindow(o.Options, time.Now()), Quickly
	if later {
		extent = OnlyRecords // the other checks run at the scheduled time
	}
	options, found, err := s.Checker.Obstacles(ctx, p, up, o, extent)
	if err == nil {
		err = preflight.Refuse(found)
	}
	if err != nil || InProgress(up) {
		return err
	}
	if later {
		return s.schedule(ctx, up, options, o.At, by)
	}
	err = s.start(ctx, p, up, options, by, found)
	if errors.Is(err, fsm.ErrConflict) {
		return s.afterLostRace(up.ID, o)
	}
	return err
}

// Continue resumes a paused run, or repeats a failed one with its options. body may hold the options exclude and ignore
// for the repetition.
func (s *Service) Continue(ctx context.Context, body []byte, by string) error {
	p, up, err := s.current(ctx)
	if err != nil {
		return err
	}
	o, err := RequestAgain(up, body)
	if err != nil {
		return err
	}
	if !Repeatable(up) {
		for _, name := range o.Options.Ignore {
			if name != model.IgnoreAlerts && slices.Contains(up.Options.Ignore, name) {
				continue
			}
			if err := s.accept(ctx, p, up, name, by); err != nil {
				return err
			}
		}
		return s.Resume(ctx, by)
	}
	options, found, err := s.Checker.Obstacles(ctx, p, up, o, Quickly)
	if err != nil {
		return err
	}
	if err := preflight.Refuse(found); err != nil {
		return err
	}
	return explainConflict(s.start(ctx, p, up, options, by, found), "repeated")
}

// start proposes the start. accepted holds the findings that do not refuse it.
func (s *Service) start(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	o model.Options, by string, accepted []model.Finding) error {
	c := fsm.UpgradeStart{ID: up.ID, Options: o, Members: RowsFor(p, up, o), By: by,
		Note: FirstNote(p, up, o, by) + AcceptedFindings(by, accepted)}
	return s.Propose(ctx, fsm.OpUpgradeStart, c)
}

// afterLostRace handles a start that conflicted with a concurrent request. It returns no error if
// that request was an equivalent start.
func (s *Service) afterLostRace(id string, o StartRequest) error {
	p, err := s.Look()
	if err != nil {
		return err
	}
	up := p.ByID(id)
	if !InProgress(up) {
		return explainConflict(fsm.ErrConflict, "started")
	}
	_, found := CheckAgainstRecords(p, up, s.Cluster.Voters(), o)
	return preflight.Refuse(found)
}

// Inline is Digital Rebar's one-step upgrade: it stages the upload and starts with the default
// options. It refuses a cluster of more than one member before reading the body. No restart happens
// while its request is open.
func (s *Service) Inline(ctx context.Context, in stage.Request) (info model.BlobInfo, outcome stage.Outcome, err error) {
	p, err := s.Look()
	if err != nil {
		return info, 0, err
	}
	if n := len(p.Members); n != 1 {
		return info, 0, model.Problemf(model.Conflict, "this cluster has %d members, and upgrades them one after the other: "+
			"use `theseus system upgrade FILE`, or POST the package to /api/v3/system/upgrade/stage and then POST /api/v3/system/upgrade/run", n)
	}
	if info, outcome, err = s.Uploads.Stage(ctx, in); err != nil {
		return info, outcome, err
	}
	return info, outcome, s.Start(target.With(context.WithoutCancel(ctx), info.Path), nil, in.By)
}
