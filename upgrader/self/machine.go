package self

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// Machine runs the preflight checks on this host.
func (j *Job) Machine(ctx context.Context, q control.PreflightQuestion) []model.Finding {
	if q.Image != "" && q.Image == j.Self.Image {
		return nil // already upgraded by hand, so nothing will change here
	}
	found := findings(j.Own.Prerequisites(ctx, j.DataDir, 0))
	needs := j.Needs(q)
	needs.Supervised = j.Own.Supervised || binary.Supervised()
	found = append(found, preflight.Here(j.DataDir).Look(needs)...)
	found = append(found, j.checkSignature(ctx, q)...)
	found = append(found, j.checkSettings()...)
	return append(found, j.Hooks.Check()...)
}

// checkSettings returns a finding for each edit of the settings that would refuse a rolling restart too.
func (j *Job) checkSettings() (found []model.Finding) {
	for _, problem := range j.Process.PendingEdits() {
		found = append(found, preflight.Hard(preflight.Configuration, problem, ""))
	}
	return found
}

// checkSignature returns a finding if the staged package's signing keys are no longer trusted.
func (j *Job) checkSignature(ctx context.Context, q control.PreflightQuestion) []model.Finding {
	p, err := j.Look()
	up := p.Own()
	if err != nil || up == nil || up.Archive.Digest != q.Archive {
		return nil
	}
	if err := j.Keys.Check(ctx, up.Archive); err != nil {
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

// Needs returns the requirements on this host: space for the trial run's copies and for the package
// if it is not here yet, plus the package's own requirements.
func (j *Job) Needs(q control.PreflightQuestion) preflight.Needs {
	space := j.Trials.Room() + uint64(max(q.Disk, 0))
	if have, err := j.Store.Archives(); err == nil && q.Archive != "" && !slices.Contains(have, q.Archive) {
		space += uint64(q.Size + q.Size/8)
	}
	p, err := j.Look()
	up := p.Own()
	migrates := err == nil && up != nil && len(up.Archive.Migrations) > 0
	return preflight.Needs{
		Room: space, Memory: uint64(max(q.Memory, 0)), Programs: migrates || j.Hooks.HookPaths != HookPaths{},
		Migrations: migrates && up.Archive.Digest == q.Archive && !p.Members[j.Self.ID].Observer,
	}
}

// LostBinary returns an issue if this member has lost the binary that a rollback would restore, or "".
func (j *Job) LostBinary(p ledger.Picture) string {
	image := rollout.RevertsTo(p.Own(), j.Self)
	if image == "" {
		return ""
	}
	if _, err := j.Own.Kept(image); err != nil {
		return strings.ToValidUTF8(rollout.Unkept(err), "\uFFFD")
	}
	return ""
}

// SpaceRefusals returns the reasons why this member lacks space for a package, by the same rule as the
// preflight check.
func (j *Job) SpaceRefusals(a model.Archive) []string {
	return preflight.Refusals(preflight.Here(j.DataDir).Room(j.Needs(control.AsksFor(a)).Room))
}

// Capabilities describes the running binary's file capabilities.
func (j *Job) Capabilities() string {
	all, err := j.Own.Capabilities()
	if err != nil {
		return "not known: " + err.Error()
	}
	return all
}
