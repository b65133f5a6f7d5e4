package upgrader

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// machine runs the preflight checks on this host.
func (u *Upgrader) machine(ctx context.Context, q control.PreflightQuestion) ([]model.Finding, error) {
	if err := u.health.Able(); err != nil {
		return nil, err
	}
	if q.Image != "" && q.Image == u.Self.Image {
		return nil, nil // already upgraded by hand, so nothing will change here
	}
	found := findings(u.Own.Prerequisites(ctx, u.DataDir, 0))
	needs := u.needs(q)
	needs.Supervised = u.Own.Supervised || binary.Supervised()
	found = append(found, preflight.Here(u.DataDir).Look(needs)...)
	found = append(found, u.checkSignature(ctx, q)...)
	found = append(found, u.checkSettings()...)
	return append(found, u.Hooks.Check()...), nil
}

// checkSettings returns a finding for each edit of the settings that would refuse a rolling restart too.
func (u *Upgrader) checkSettings() (found []model.Finding) {
	if u.PendingEdits == nil {
		return nil
	}
	for _, problem := range u.PendingEdits() {
		found = append(found, preflight.Hard(preflight.Configuration, problem, ""))
	}
	return found
}

// checkSignature returns a finding if the staged package's signing keys are no longer trusted.
func (u *Upgrader) checkSignature(ctx context.Context, q control.PreflightQuestion) []model.Finding {
	p, err := u.look()
	if err != nil || p.Upgrade == nil || p.Upgrade.Archive.Digest != q.Archive {
		return nil
	}
	if err := u.Keys.Check(ctx, p.Upgrade.Archive); err != nil {
		return []model.Finding{{Name: preflight.Signature, Severity: model.Hard, What: err.Error(), Remedy: "unstage it, and stage a package that is signed by keys that `theseus system keys show` lists"}}
	}
	return nil
}

// findings converts a binary's unmet prerequisites to hard findings.
func findings(prerequisites []binary.Finding) (found []model.Finding) {
	for _, f := range prerequisites {
		found = append(found, model.Finding{Name: preflight.Prerequisites, Severity: model.Hard,
			What: f.Name + ": " + f.Path + ": " + f.What, Remedy: f.Remedy})
	}
	return found
}

// needs returns the requirements on this host: space for the trial run's copies and for the package
// if it is not here yet, plus the package's own requirements.
func (u *Upgrader) needs(q control.PreflightQuestion) preflight.Needs {
	space := u.trials.Room() + uint64(max(q.Disk, 0))
	if have, err := u.Store.Archives(); err == nil && q.Archive != "" && !slices.Contains(have, q.Archive) {
		space += uint64(q.Size + q.Size/8)
	}
	p, err := u.look()
	migrates := err == nil && p.Upgrade != nil && len(p.Upgrade.Archive.Migrations) > 0 && !p.Upgrade.OfServices()
	return preflight.Needs{
		Room: space, Memory: uint64(max(q.Memory, 0)), Programs: migrates || u.Hooks != self.HookPaths{},
		Migrations: migrates && p.Upgrade.Archive.Digest == q.Archive && !p.Members[u.Self.ID].Observer,
	}
}

// readiness returns the configuration of this member's readiness checker.
func (u *Upgrader) readiness() control.ReadinessConfig {
	return control.ReadinessConfig{Self: u.Self, Cluster: u.Cluster, Records: u.Store, Comparer: u.comparer, TrialLimit: u.trials.Limit,
		Machine: u.machine, Prerequisites: u.candidate.Prerequisites, Try: u.try, Estimate: u.Migrations.Estimate, Services: u.agent.Executor.Findings,
		Restarting: u.restarting}
}

// lostBinary returns an issue if this member has lost the binary that a rollback would restore, or "".
func (u *Upgrader) lostBinary(p ledger.Picture) string {
	image := rollout.RevertsTo(p.Upgrade, u.Self)
	if image == "" {
		return ""
	}
	if _, err := u.Own.Kept(image); err != nil {
		return strings.ToValidUTF8(rollout.Unkept(err), "\uFFFD")
	}
	return ""
}

func (u *Upgrader) answerStanding(ctx context.Context, _ json.RawMessage) (any, error) {
	health, err := u.health.Health(ctx)
	if err != nil {
		return nil, err
	}
	lost, err := u.Own.LostCapabilities()
	if err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	return control.Standing{Health: health, Version: u.Self.Version, Lost: lost}, nil
}

// spaceRefusals returns the reasons why this member lacks space for a package, by the same rule as the
// preflight check.
func (u *Upgrader) spaceRefusals(a model.Archive) []string {
	return preflight.Refusals(preflight.Here(u.DataDir).Room(u.needs(control.AsksFor(a)).Room))
}

// pkg opens this member's copy of a package.
func (u *Upgrader) pkg(ctx context.Context, a model.Archive) (*staging.Package, error) {
	archive, err := u.Store.Archive(a.Digest)
	if err != nil {
		return nil, fmt.Errorf("open its copy of the archive: %w", err)
	}
	return staging.OpenContext(ctx, archive, a.Size, u.Limits)
}

// capabilities describes the running binary's file capabilities.
func (u *Upgrader) capabilities() string {
	all, err := u.Own.Capabilities()
	if err != nil {
		return "not known: " + err.Error()
	}
	return all
}
