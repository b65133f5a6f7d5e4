package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the effects that run outside a turn. None of them stops a service.

// Unpack installs the trees of an archive for the services of this host, and returns the failures.
func (a *Agent) Unpack(ctx context.Context, archive model.Archive) []string {
	if err := a.install(ctx, archive); err != nil {
		return []string{ledger.Brief(err)}
	}
	return nil
}

func (a *Agent) install(ctx context.Context, archive model.Archive) error {
	services, err := a.Host.Services(ctx)
	if err != nil || !kind.StoresPackage(archive) {
		return err
	}
	if !slices.ContainsFunc(services, func(s host.Service) bool { return archive.Build(s.Name) != nil }) {
		return nil
	}
	pkg, err := a.Package(ctx, archive)
	if err != nil {
		return err
	}
	missing := func(s host.Service) bool {
		b := archive.Build(s.Name)
		// The host verifies an earlier tree again, and repairs it.
		return b != nil && (!slices.Contains(s.Installed, b.Image) || slices.Contains(s.Earlier, b.Image))
	}
	if !slices.ContainsFunc(services, missing) {
		return nil
	}
	lists, err := a.KeyLists()
	if err != nil {
		return err
	}
	return a.Host.Install(ctx, pkg, archive.Size, lists)
}

// Try returns the obstacles to an upgrade on this host. It unpacks the package, looks for local changes to
// the adopted files (drift), inspects each service, and runs its check and rank commands.
func (a *Agent) Try(ctx context.Context, up *model.Upgrade) preflight.TrialResult {
	began := time.Now()
	_, findings := a.tryAll(ctx, up)
	return preflight.TrialResult{Findings: findings, Took: time.Since(began)}
}

func (a *Agent) tryAll(ctx context.Context, up *model.Upgrade) (ranks map[string]int, findings []string) {
	if findings = a.Unpack(ctx, up.Archive); len(findings) > 0 {
		return nil, findings
	}
	for _, b := range up.Archive.Services {
		s, err := a.Service(ctx, b.Name)
		own := func(row model.Progress) bool { return row.ID == a.Self.ID && row.Service == b.Name }
		if model.KindOf(err) == model.NotFound && !slices.ContainsFunc(up.Members, own) {
			continue
		}
		if err == nil {
			err = a.try(ctx, up, b, s)
		}
		if err != nil {
			findings = append(findings, b.Name+": "+ledger.Brief(err))
		}
	}
	if len(findings) > 0 {
		return nil, findings
	}
	ranks, err := a.ranks(ctx, up.Archive)
	if err != nil {
		return nil, []string{ledger.Brief(err)}
	}
	return ranks, nil
}

// ranks returns the ranks of this host's instances in a run. An upgrade takes the commands from its package.
func (a *Agent) ranks(ctx context.Context, run model.Archive) (map[string]int, error) {
	all, err := a.Host.Services(ctx)
	if err != nil {
		return nil, err
	}
	var ranked []host.Service
	for _, s := range all {
		b := run.Build(s.Name)
		if b == nil {
			continue
		}
		if kind.OfArchive(run).HasPackage {
			s.Image, s.Commands = b.Image, b.Commands
		}
		ranked = append(ranked, s)
	}
	return a.monitor.Ranks(ctx, ranked)
}

func (a *Agent) try(ctx context.Context, up *model.Upgrade, b model.ServiceBuild, s host.Service) error {
	drift, err := a.Host.Drift(ctx, b.Name)
	if err != nil {
		return err
	}
	if len(drift) > 0 {
		return errors.New(strings.Join(drift, "; "))
	}
	image := s.Image
	if kind.Of(up).HasPackage {
		if image = b.Image; image == s.Image {
			return nil
		}
		if err := manifest.MayFollow(b.Version, b.From, s.Version); err != nil && !up.Archive.Return {
			return err
		}
	}
	inspection, err := a.Host.Inspect(ctx, b.Name, image)
	if err != nil {
		return err
	}
	announced := outage.Possible(up) && !up.Options.NoOutage
	for _, f := range inspection.Findings {
		if announced && slices.Contains(inspection.OnlyRolling, f) {
			continue
		}
		// Soft findings count only in the checking phase, when the record says which ones the operator has
		// accepted.
		unaccepted := f.Severity == model.Soft && up.Phase == model.PhaseChecking && !slices.Contains(up.Options.Ignore, f.Name)
		if f.Severity == model.Hard || unaccepted {
			return errors.New(f.String())
		}
	}
	return step.ResultError(a.Host.Run(ctx, b.Name, image, manifest.Check))
}

func (a *Agent) check(ctx context.Context, t *agent.Task) error {
	ranks, findings := a.tryAll(ctx, t.Upgrade)
	t.SetChecked(ranks, findings)
	return ctx.Err()
}

// backUp makes the next service backup that is due. A failed backup is recorded as a finding, which ends the
// run.
func (a *Agent) backUp(ctx context.Context, t *agent.Task) error {
	up := t.Upgrade
	service, _ := rollout.BackupHost(up, t.Members)
	made, err := a.Host.Run(ctx, service, up.Archive.Build(service).Image, manifest.Backup)
	if err != nil {
		return err
	}
	if made.Failure != "" {
		t.SetChecked(nil, []string{fmt.Sprintf("%s: %s; fix the cause, or start with --no-backup", service, made.Failure)})
		return ctx.Err()
	}
	note := a.Self.Name + ": " + backupText(service, made)
	t.Outcome = rollout.Action{Op: fsm.OpServiceBackup, Body: fsm.ServiceBackup{ID: up.ID, Member: a.Self.ID,
		Backup: model.ServiceBackup{Service: service, Member: a.Self.Name, Path: made.Backup, Run: up.Runs},
		Note:   note}}
	return nil
}

func backupText(service string, made host.Result) string {
	if made.Empty {
		return fmt.Sprintf("the backup command of %s succeeded, and left %s empty", service, made.Backup)
	}
	return fmt.Sprintf("made a backup of %s in %s", service, made.Backup)
}

// verify probes this host's instances once more, after the last turn.
func (a *Agent) verify(ctx context.Context, t *agent.Task) error {
	if err := t.AwaitUnprepared(ctx); err != nil {
		return err
	}
	up := t.Upgrade
	for _, row := range up.Members {
		if row.ID != a.Self.ID {
			continue
		}
		a.monitor.BeginTrial(up, row.Service) // a skipped host has had no probation
		r, err := a.monitor.Probe(ctx, row.Service)
		if err != nil {
			return err
		}
		if err := r.Check(service.TargetImage(up, row)); err != nil {
			return fmt.Errorf("%s on %s: %v", row.Service, a.Self.Name, err)
		}
	}
	t.SetVerified()
	return nil
}
