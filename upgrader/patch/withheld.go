package patch

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Withheld returns the withheld versions.
func (s *Service) Withheld() ([]model.Withheld, error) {
	return fsm.Read(s.Records, (*fsm.View).Withheld)
}

// Withhold keeps a version out of all patches, also of those that have begun. A host must have the package or expect it.
func (s *Service) Withhold(ctx context.Context, q model.WithholdRequest, by string) (model.WithholdResult, error) {
	r, err := s.planWithhold(ctx, q, by)
	if err != nil {
		return r, err
	}
	return r, s.putWithheld(ctx, r.Withheld)
}

// planWithhold checks a request, and returns its entry.
func (s *Service) planWithhold(ctx context.Context, q model.WithholdRequest, by string) (r model.WithholdResult, err error) {
	r.PackageVersion = model.PackageVersion{Package: q.Package, Version: q.Version}
	r.Reason = strings.TrimSpace(q.Reason)
	r.By = by
	p, err := s.lookFor(r.PackageVersion)
	if err != nil {
		return r, err
	}
	if r.Reason == "" || len(r.Reason) > patch.ReasonLimit || strings.ContainsFunc(r.Reason, unicode.IsControl) {
		return r, model.Problemf(model.Malformed, "give a reason: one line of at most %d bytes", patch.ReasonLimit)
	}
	found, err := s.findPackage(ctx, p, q.Package)
	if err != nil {
		return r, err
	}
	r.Source = found.Source
	pending := local.AppendMissing(found.Pending, frozenVersions(p, found.Meant())...)
	r.Warning = unmatched(r.PackageVersion, pending, found.Tools)
	r.At = ledger.Stamp()
	return r, nil
}

func (s *Service) putWithheld(ctx context.Context, w model.Withheld) error {
	err := s.Propose(ctx, fsm.OpWithhold, w)
	if errors.Is(err, fsm.ErrInvalid) {
		return model.Problemf(model.Refused, "at most %d versions can be withheld by hand, and %d during one patch: "+
			"remove those that have a successor with `theseus host allow`", patch.OperatorLimit, patch.Limit)
	}
	return err
}

// Allow lets later patches install the withheld versions of a package and its source, or only one of them.
func (s *Service) Allow(ctx context.Context, one model.PackageVersion) error {
	p, err := s.lookFor(one)
	if err != nil {
		return err
	}
	found, _ := s.findPackage(ctx, p, one.Package) // an entry may outlast its package
	all, err := s.Withheld()
	if err != nil {
		return err
	}
	commands := allowing(one, found, all)
	if len(commands) == 0 {
		return noEntry(one, found, all)
	}
	for _, c := range commands {
		// An earlier command may have covered this one.
		if err := s.Propose(ctx, fsm.OpAllow, c); err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return err
		}
	}
	return nil
}

// allowing returns the commands that remove the entries for one. fsm compares names and versions literally, and an entry
// may have those of a signed source, or of another binary.
func allowing(one model.PackageVersion, found turn.PackageAnswer, all []model.Withheld) (commands []fsm.Allow) {
	ofSource := func(version string) string { return cmp.Or(found.Versions[version], patch.WithoutRebuild(version)) }
	for _, w := range entriesOf(one.Package, found, all) {
		c := fsm.Allow{PackageVersion: model.PackageVersion{Package: one.Package, Version: one.Version, Source: w.Source}}
		if !patch.VersionCovers(one, w.Version) {
			if !patch.VersionCovers(model.PackageVersion{Version: ofSource(one.Version)}, ofSource(w.Version)) {
				continue
			}
			c.Version = w.Version
		}
		if !slices.Contains(commands, c) {
			commands = append(commands, c)
		}
	}
	return commands
}

// entriesOf returns the entries of a package and its source.
func entriesOf(name string, found turn.PackageAnswer, all []model.Withheld) (entries []model.Withheld) {
	for _, w := range all {
		source := patch.CanonicalName(w.Source)
		if w.Package == name || source == cmp.Or(found.Source, patch.CanonicalName(name)) || slices.Contains(found.Kernels, source) {
			entries = append(entries, w)
		}
	}
	return entries
}

// noEntry refuses to allow a version, and names the entries that may have been meant.
func noEntry(one model.PackageVersion, found turn.PackageAnswer, all []model.Withheld) error {
	var names, meant []string
	for _, w := range all {
		names = append(names, w.Package, patch.CanonicalName(w.Source))
	}
	for _, w := range entriesOf(one.Package, found, all) {
		meant = append(meant, w.String())
	}
	nearest := cmp.Or(natural.List(meant, patch.Few), natural.Nearest(one.Package, names))
	return model.Problemf(model.NotFound, "there is no entry for %s%s: `theseus host withhold` lists the withheld versions",
		one, hint(nearest)).About("hosts", "withheld")
}

func hint(nearest string) string {
	if nearest == "" {
		return ""
	}
	return " (did you mean " + nearest + "?)"
}

// AllowRun lets later patches install the versions that the failure or the undo of a run has withheld.
func (s *Service) AllowRun(ctx context.Context, id string) error {
	all, err := s.Withheld()
	if err != nil {
		return err
	}
	for _, w := range all {
		if w.Run == "" || !target.Is(id, w.Run) {
			continue
		}
		if _, err := s.lookFor(w.PackageVersion); err != nil {
			return err
		}
		return s.Propose(ctx, fsm.OpAllow, fsm.Allow{Run: w.Run})
	}
	return model.Problemf(model.NotFound, "the run %.80q withholds no version: `theseus host withhold` lists the withheld versions", id).
		About("hosts", "withheld")
}

// lookFor is like look for a request that withholds or allows a version.
func (s *Service) lookFor(one model.PackageVersion) (ledger.Picture, error) {
	p, err := s.Look()
	if err != nil {
		return p, err
	}
	return p, patch.CheckWithheld(one)
}

// findPackage merges the hosts' answers about a package. It refuses a name that none knows, which would protect nothing.
func (s *Service) findPackage(ctx context.Context, p ledger.Picture, name string) (found turn.PackageAnswer, err error) {
	answers := s.Agents.Packages(ctx, p.Members, name)
	found = turn.PackageAnswer{New: true, Versions: map[string]string{}}
	var silent, similar []string
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		answer, answered := answers[id]
		if !answered {
			silent = append(silent, id)
		}
		found.Source = cmp.Or(found.Source, patch.CanonicalName(answer.Source))
		found.New = found.New && (answer.New || answer.Source == "")
		maps.Copy(found.Versions, answer.Versions)
		found.Kernels = local.AppendMissing(found.Kernels, answer.Kernels...)
		similar = append(similar, answer.Nearest)
		found.Pending = local.AppendMissing(found.Pending, answer.Pending...)
		found.Tools = local.AppendMissing(found.Tools, answer.Tools...)
	}
	if found.Source != "" {
		return found, nil
	}
	text := "no host has the package " + name
	if len(silent) > 0 {
		text += " (no answer from " + rollout.Names(silent, p.Members) + ")"
	}
	text += hint(natural.Nearest(name, similar))
	return found, model.Problemf(model.NotFound, "%s: check the name; for a new package, name the installed one whose update brings it", text).
		About("hosts", "withheld")
}

// frozenVersions returns the versions of some sources' binaries in the open patches. The archive may have later ones.
func frozenVersions(p ledger.Picture, meant []string) (versions []string) {
	for _, up := range p.Runs {
		if !patch.Updates(up) || up.Status() != "working" {
			continue
		}
		sources := patch.Sources(up)
		for _, one := range patch.Changes(up) {
			if slices.Contains(meant, patch.SourceOf(one.Name, sources)) {
				versions = append(versions, one.To)
			}
		}
	}
	return versions
}

// unmatched warns of a version that may be misspelt, or returns "". It may also be one that the hosts have not seen yet.
// tools is Package.Tools: such a version is right, but it may have been taken for that of a pending kernel.
func unmatched(one model.PackageVersion, pending, tools []string) string {
	covers := func(version string) bool { return patch.VersionCovers(one, version) }
	if one.Version == "" || slices.ContainsFunc(pending, covers) {
		return ""
	}
	if slices.ContainsFunc(tools, covers) {
		if len(pending) == 0 {
			return ""
		}
		return one.String() + " withholds only headers or tools, and no kernel; pending kernels: " + natural.List(pending, patch.Few)
	}
	text := "no host is known to have " + one.String() + " pending, so check the version"
	if len(pending) > 0 {
		text += "; pending: " + natural.List(pending, patch.Few)
	}
	return text
}
