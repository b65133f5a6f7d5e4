package trial

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/binary/fileattr"
	"github.com/theseusd/theseus/upgrader/binary/selfcheck"
)

// check is what an executable is to read: a copy of the records, after commands if a file of
// them is named.
type check struct{ records, commands string }

// run has the executable read the records as they are, then apply what this
// version applied since the staging, then live through a scenario, unless both have.
func (b *bench) run(ctx context.Context) Result {
	if err := b.commands.Sampled(b.index, b.samples).WriteFile(b.path(fileCommands)); err != nil {
		return Result{Findings: []string{err.Error()}}
	}
	life, err := b.layScenario()
	if err != nil {
		return Result{Findings: []string{err.Error()}}
	}
	asked := []check{{fileNow, ""}, {fileStaged, fileCommands}}
	if life != nil {
		asked = append(asked, check{fileBlank, fileScenario})
	}
	var reports []selfcheck.Report
	var want replay.Replayed
	both, ctx := errgroup.WithContext(ctx) // the other is one process, most of the time
	both.Go(func() (err error) {
		reports, err = b.selfChecks(ctx, asked)
		return err
	})
	both.Go(func() (err error) {
		if life != nil {
			want, err = b.reference(life)
		}
		return err
	})
	if err := both.Wait(); err != nil {
		return Result{Findings: []string{err.Error()}}
	}
	if found := b.reads(reports[0]); len(found) > 0 {
		return Result{Findings: found}
	}
	if !reports[0].Replays() {
		return Result{Note: fmt.Sprintf("records only, no replay: the self-check of %s is an earlier one", reports[0].Version)}
	}
	t := Result{Replayed: reports[1].Replayed, Note: b.note, Findings: b.replays(reports[1]), outgrown: b.outgrown}
	if life != nil && len(t.Findings) == 0 {
		t.Findings = b.lives(reports[2], life, want)
		if len(t.Findings) == 0 {
			b.agree(reports[2].Image)
		}
	}
	return t
}

// selfChecks has the executable make all checks, in one process if it can.
func (b *bench) selfChecks(ctx context.Context, all []check) ([]selfcheck.Report, error) {
	last, err := b.selfCheck(ctx, all...)
	if ended := new(exec.ExitError); len(last) == len(all) || err != nil && !errors.As(err, &ended) {
		return last, err
	}
	// An earlier build makes the last one only, and the first ones knew no commands.
	reports, bad := b.selfCheck(ctx, all[0])
	if bad != nil || !reports[0].Replays() {
		return reports, bad
	}
	if err != nil {
		return nil, err
	}
	for _, one := range all[1 : len(all)-1] {
		r, bad := b.selfCheck(ctx, one)
		if bad != nil {
			return nil, bad
		}
		reports = append(reports, r...)
	}
	return append(reports, last...), nil
}

func (b *bench) selfCheck(ctx context.Context, checks ...check) ([]selfcheck.Report, error) {
	var args []string
	for _, c := range checks {
		args = append(args, "--records", b.path(c.records))
		if c.commands != "" {
			args = append(args, "--commands", b.path(c.commands))
		}
	}
	args = append(append(args, "--"), b.Argv[1:]...)
	reports, err := selfcheck.RunHashed(ctx, b.executable, b.image, args, time.Duration(len(checks))*b.limit)
	if err != nil {
		return nil, err
	}
	return reports, b.Tried(reports[0])
}

// reads is what was found when the executable read the records as they are.
func (b *bench) reads(r selfcheck.Report) []string {
	found := append(r.Findings, b.unfit(r)...)
	if len(found) == 0 && r.Digest != b.digest {
		found = append(found, fmt.Sprintf("%s reads other records than %s: %s, not %s", r.Version, b.Self.Version, r.Digest, b.digest))
	}
	return found
}

// unfit is what the executable lacks, by its own report.
func (b *bench) unfit(r selfcheck.Report) (found []string) {
	if r.Version != b.version {
		found = append(found, fmt.Sprintf("the executable says that it is version %s, not %s", r.Version, b.version))
	}
	if r.Platform != b.Self.Platform {
		found = append(found, fmt.Sprintf("%s is built for %s, this member is %s", r.Version, r.Platform, b.Self.Platform))
	}
	if !r.Replays() {
		return found
	}
	have, err := fileattr.EffectiveCapabilities()
	if err != nil {
		return append(found, err.Error())
	}
	if lost := have &^ r.Capabilities; lost != 0 {
		found = append(found, fmt.Sprintf("%s would run without %s", r.Version, fileattr.CapabilityNames(lost)))
	}
	return found
}

// replays compares the records that this member has now with what the executable
// made of those at the staging and the log since, and then what both make of
// one command of every type that may be in the log.
func (b *bench) replays(r selfcheck.Report) []string {
	switch {
	case len(r.Findings) > 0:
		return r.Findings
	case r.Replayed != b.commands.Count():
		return []string{fmt.Sprintf("%s replayed %d commands of %d", r.Version, r.Replayed, b.commands.Count())}
	case r.Digest != b.digest:
		return []string{fmt.Sprintf("%s makes other records than %s from the commands from index %d to %d: %s, not %s",
			r.Version, b.Self.Version, b.commands.After+1, b.index, r.Digest, b.digest)}
	case r.Tried != b.sampled:
		return []string{fmt.Sprintf("%s makes other records than %s of one command of every type: %s, not %s",
			r.Version, b.Self.Version, r.Tried, b.sampled)}
	}
	return nil
}
