package self

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// check is one input of a self-check: a copy of the records, and optionally a file of commands to apply.
type check struct{ records, commands string }

// run has the binary read the current records, replay the commands since the staging, and run the scenario
// unless the two versions already agree on it.
func (b *workspace) run(ctx context.Context) preflight.TrialResult {
	if err := b.commands.Sampled(b.index, b.samples).WriteFile(b.path(fileCommands)); err != nil {
		return preflight.TrialResult{Findings: []string{err.Error()}}
	}
	scenario, err := b.prepareScenario()
	if err != nil {
		return preflight.TrialResult{Findings: []string{err.Error()}}
	}
	inputs := []check{{fileNow, ""}, {fileStaged, fileCommands}}
	if scenario != nil {
		inputs = append(inputs, check{fileBlank, fileScenario})
	}
	var reports []binary.SelfCheckReport
	var want replay.Replayed
	both, ctx := errgroup.WithContext(ctx) // in parallel, because the self-check is usually a single process
	both.Go(func() (err error) {
		reports, err = b.selfCheck(ctx, inputs)
		return err
	})
	both.Go(func() (err error) {
		if scenario != nil {
			want, err = b.reference(scenario)
		}
		return err
	})
	if err := both.Wait(); err != nil {
		return preflight.TrialResult{Findings: []string{err.Error()}}
	}
	if found := b.readFindings(reports[0]); len(found) > 0 {
		return preflight.TrialResult{Findings: found}
	}
	t := preflight.TrialResult{Replayed: reports[1].Replayed, Note: b.note, Findings: b.replayFindings(reports[1]), Outgrown: b.outgrown}
	if scenario != nil && len(t.Findings) == 0 {
		t.Findings = b.scenarioFindings(reports[2], scenario, want)
		if len(t.Findings) == 0 {
			b.agree(reports[2].Image)
		}
	}
	return t
}

// selfCheck has the binary run all checks in one process.
func (b *workspace) selfCheck(ctx context.Context, checks []check) ([]binary.SelfCheckReport, error) {
	var args []string
	for _, c := range checks {
		args = append(args, "--records", b.path(c.records))
		if c.commands != "" {
			args = append(args, "--commands", b.path(c.commands))
		}
	}
	args = append(append(args, "--"), b.Argv[1:]...)
	reports, err := binary.RunHashedSelfCheck(ctx, b.executable, b.image, args, time.Duration(len(checks))*b.limit)
	if err != nil {
		return nil, err
	}
	if len(reports) != len(checks) {
		return nil, fmt.Errorf("trial run of %s: it printed %d reports, expected %d", b.executable, len(reports), len(checks))
	}
	return reports, b.Tried(reports[0])
}

// readFindings returns the problems in the binary's reading of the current records.
func (b *workspace) readFindings(r binary.SelfCheckReport) []string {
	found := append(r.Findings, b.reportFindings(r)...)
	if len(found) == 0 && r.Digest != b.digest {
		found = append(found, fmt.Sprintf("%s reads different records from %s: their digest is %s, expected %s", r.Version, b.Self.Version, r.Digest, b.digest))
	}
	return found
}

// reportFindings returns a finding if the binary reports an unexpected version, platform or capabilities.
func (b *workspace) reportFindings(r binary.SelfCheckReport) (found []string) {
	if r.Version != b.version {
		found = append(found, fmt.Sprintf("the executable reports version %s, not %s", r.Version, b.version))
	}
	if r.Platform != b.Self.Platform {
		found = append(found, fmt.Sprintf("%s is built for %s, this member is %s", r.Version, r.Platform, b.Self.Platform))
	}
	have, err := binary.EffectiveCapabilities()
	if err != nil {
		return append(found, err.Error())
	}
	if lost := have &^ r.Capabilities; lost != 0 {
		found = append(found, fmt.Sprintf("%s would run without capabilities that this member's process has now: %s", r.Version, binary.CapabilityNames(lost)))
	}
	return found
}

// replayFindings compares the binary's replay since the staging with the current records, and then both
// versions' results for one command of every type.
func (b *workspace) replayFindings(r binary.SelfCheckReport) []string {
	switch {
	case len(r.Findings) > 0:
		return r.Findings
	case r.Replayed != b.commands.Count():
		return []string{fmt.Sprintf("%s replayed %d commands, expected %d", r.Version, r.Replayed, b.commands.Count())}
	case r.Digest != b.digest:
		return []string{fmt.Sprintf("%s produces different records from %s for the commands at index %d to %d: their digest is %s, expected %s",
			r.Version, b.Self.Version, b.commands.After+1, b.index, r.Digest, b.digest)}
	case r.Tried != b.sampled:
		return []string{fmt.Sprintf("%s produces different records from %s for one command of every type: their digest is %s, expected %s",
			r.Version, b.Self.Version, r.Tried, b.sampled)}
	}
	return nil
}
