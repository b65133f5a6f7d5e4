package control

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/readiness"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/start"
)

// Restart starts a rolling restart of a service, with the run options in body. A restart runs as an
// upgrade to the files that each host already has. It has no soak unless body asks for one.
func (s *Service) Restart(ctx context.Context, service string, body []byte, by string) error {
	_, err := s.StartRestart(ctx, service, body, by)
	return err
}

// StartRestart is like Restart, and returns the ID of the run.
func (s *Service) StartRestart(ctx context.Context, service string, body []byte, by string) (id string, err error) {
	o, err := start.Parse(body, time.Now())
	if err != nil {
		return "", err
	}
	if !o.At.IsZero() {
		return "", model.Problemf(model.Refused, "run option at: a restart cannot be scheduled: use --window, or start it at that time")
	}
	return start.Racing(func() (string, error) { return s.proposeRestart(ctx, service, o, by) })
}

func (s *Service) proposeRestart(ctx context.Context, service string, o start.Request, by string) (id string, err error) {
	p, err := s.look()
	if err != nil {
		return "", err
	}
	up, err := restartOf(p, service, by)
	if err != nil {
		return "", err
	}
	p, beside, err := start.Admit(p.For(up), o)
	if err != nil {
		return "", err
	}
	options, found, err := s.Checker.Obstacles(ctx, p, o, readiness.Quickly)
	if err == nil {
		err = preflight.Refuse(found)
	}
	if err != nil {
		return "", err
	}
	up.Options, up.Members = options, start.RowsFor(p, options)
	note := fmt.Sprintf("restart of %s started by %s, probation %s", service, by, rollout.Span(options.Probation)) + start.Accepted(by, found)
	err = s.propose(ctx, fsm.OpServiceRestart, fsm.ServiceRestart{Upgrade: *up, Beside: beside, Note: note})
	return up.ID, err
}

// restartOf returns the upgrade record for a restart. The record lists every command that at least one host
// has, and allows waves only if all hosts have the same MaxUnavailable.
func restartOf(p ledger.Picture, service, by string) (*model.Upgrade, error) {
	var build *model.ServiceBuild
	for _, m := range p.Members {
		in := m.Instance(service)
		switch {
		case in == nil:
		case build == nil:
			build = &model.ServiceBuild{Name: service, Version: in.Version, Timeout: in.Timeout, Commands: slices.Clone(in.Commands), MaxUnavailable: in.MaxUnavailable}
		default:
			if in.MaxUnavailable != build.MaxUnavailable {
				build.MaxUnavailable = ""
			}
			build.Timeout = max(build.Timeout, in.Timeout)
			build.Commands = slices.Compact(slices.Sorted(slices.Values(append(build.Commands, in.Commands...))))
			if manifest.Lower(in.Version, build.Version) {
				build.Version = in.Version
			}
		}
	}
	if build == nil {
		return nil, model.Problemf(model.NotFound, "no host has adopted a service %q, or registered one: run `theseus service register` on its hosts, or see `theseus service list`", service).About("services", service)
	}
	id, now := fsm.New(fsm.OpServiceRestart, nil).ID, ledger.Stamp()
	name := sha256.Sum256([]byte(id))
	up := &model.Upgrade{ID: id, From: build.Version, Phase: model.PhaseStaged, By: by, Since: now, Staged: now,
		Archive: model.Archive{Digest: hex.EncodeToString(name[:]), Version: build.Version, Images: map[string]string{},
			Service: service, Services: []model.ServiceBuild{*build}, Restart: true}}
	up.Members = rollout.ServiceRows(up.Archive, p.Members, nil, nil, now)
	return up, nil
}
