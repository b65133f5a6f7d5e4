package control

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/stage"
)

// The code in plan*.go finds the sequence of upgrades that takes a cluster to a later version, and the
// preparations for the first one. It is pure.

// Sources of the versions in a plan.
const (
	fromStaged = "staged"
	fromNamed  = "named"
)

// maxKnown is how many versions may be named for a plan.
const maxKnown = 500

// PlanTo returns the plan from the cluster version to version, using the staged package and the releases in
// known. An empty version means that of up. past holds the ended upgrades, newest first.
func PlanTo(p ledger.Picture, up *model.Upgrade, past []model.Upgrade, version string, known []string) (model.Plan, error) {
	if version == "" {
		if up == nil {
			return model.Plan{}, report.RefuseAbsent(p)
		}
		if kind.Of(up).HasPasses {
			return ofServices(up, past), nil
		}
		if k := kind.Of(up); !k.HasPackage {
			return model.Plan{}, model.Problemf(model.Conflict, "%s has no version to plan for: name one with --to", k.Name(up.Archive))
		}
		version = up.Archive.Version
	}
	past = lists.Without(past, func(u model.Upgrade) bool { return !kind.Of(&u).MovesCluster })
	if !release.Readable(version) {
		return model.Plan{}, model.Problemf(model.Malformed, "to: %q is not a semantic version such as 1.2.3", version)
	}
	named, err := readReleases(known)
	if err != nil {
		return model.Plan{}, err
	}
	plan, err := planHops(p, p.Own(), version, named)
	if err == nil && len(plan.Hops) > 0 {
		plan.Steps = steps(p, p.Own(), past, plan.Hops[0])
	}
	return plan, err
}

// readReleases parses the releases in known. Its errors name that parameter.
func readReleases(known []string) (all []release.Release, err error) {
	if len(known) > maxKnown {
		return nil, model.Problemf(model.Malformed, "known: %d versions were given, and the limit is %d: name only the latest of each release line", len(known), maxKnown)
	}
	for _, text := range known {
		r, ok := model.ParseRelease(text)
		if !ok || !release.Readable(r.Version) || r.From != "" && !release.Readable(r.From) || slices.ContainsFunc(r.Skips, isNotReleaseLine) {
			return nil, model.Problemf(model.Malformed, "known: %q is not a semantic version such as 1.2.3, or a version with its upgrade rules such as \"1.3.0 from 1.0.5 skips 1.1\"", text)
		}
		all = append(all, release.Release{Version: r.Version, Lowest: r.From, Skips: r.Skips, Source: fromNamed})
	}
	return all, nil
}

// isNotReleaseLine reports whether text is not a release line such as 1.2.
func isNotReleaseLine(text string) bool {
	return strings.Count(text, ".") != 1 || !release.Readable(text+".0")
}

// planHops returns a plan's hops (the successive upgrades), without the steps of each.
func planHops(p ledger.Picture, up *model.Upgrade, to string, known []release.Release) (model.Plan, error) {
	plan := model.Plan{From: startVersion(p, up), To: strings.TrimPrefix(to, "v"), Hops: []model.Hop{}}
	way, err := release.Path(plan.From, to, releases(up, known))
	var none *release.NoWay
	switch {
	case errors.As(err, &none) && none.Rule == release.Equal && (uncompleted(up) || stagedAgain(p, up)):
		// The plan has no hop: it only completes the upgrade, or brings every member to the same build.
	case errors.As(err, &none) && none.Rule == release.Equal:
		return plan, model.Problemf(model.Refused, "the cluster is at %s already: there is nothing to plan", plan.From)
	case err != nil:
		return plan, model.Problemf(model.Refused, "plan: %v", err)
	}
	for _, h := range way.Hops {
		backup := backedUp(h.Rule) || migrates(up, h) != ""
		plan.Hops = append(plan.Hops, model.Hop{From: h.From, To: h.To, Rule: h.Rule, Reason: h.Reason + migrates(up, h),
			Known: h.Source, Backup: backup})
	}
	plan.Warn = way.Warn
	plan.First = prerequisites(p, up, plan)
	return plan, nil
}

// migrates lists the migrations of a hop's package, if that package is staged.
func migrates(up *model.Upgrade, h release.Hop) string {
	if h.Source != fromStaged {
		return ""
	}
	names := rollout.Unfinished(up, model.Expand, model.Migrate, model.Contract)
	if len(names) == 0 {
		return ""
	}
	return "; its package migrates data: " + strings.Join(names, ", ")
}

// startVersion returns the first hop's starting version: the cluster version, or the target version of an
// upgrade that only awaits completion.
func startVersion(p ledger.Picture, up *model.Upgrade) string {
	if uncompleted(up) {
		return up.Archive.Version
	}
	return p.Cluster.Version
}

// stagedAgain reports whether the staged package has the cluster's own version, for members that run another
// build of it.
func stagedAgain(p ledger.Picture, up *model.Upgrade) bool {
	return up != nil && up.Phase != model.PhaseFinished && release.Same(up.Archive.Version, p.Cluster.Version)
}

// uncompleted reports whether an upgrade is finished but not completed.
func uncompleted(up *model.Upgrade) bool {
	return up != nil && up.Phase == model.PhaseFinished && !up.Completed
}

// releases returns the known releases, plus the staged one with its package's rules.
func releases(up *model.Upgrade, known []release.Release) (all []release.Release) {
	if up != nil && up.Phase != model.PhaseFinished {
		o := stage.VersionRules(up.Archive)
		all = append(all, release.Release{Version: up.Archive.Version, Lowest: o.Lowest, Skips: o.Skips, Source: fromStaged})
	}
	return append(all, known...)
}

// backedUp reports whether a backup is made before a hop with this rule.
func backedUp(rule string) bool {
	return rule == release.Minor || rule == release.Major || rule == release.Exception
}

// prerequisites returns the steps required before the first hop of a plan.
func prerequisites(p ledger.Picture, up *model.Upgrade, plan model.Plan) []string {
	if up == nil {
		return nil
	}
	version, name := up.Archive.Version, kind.Of(up).Name(up.Archive)
	switch {
	case up.Status() == "working":
		return []string{fmt.Sprintf("wait for the end of %s, which is in progress: %s", name, report.StatusHint)}
	case uncompleted(up) && len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0:
		return []string{fmt.Sprintf("%s waits for %s: `theseus system upgrade progress`", name, report.DataText(p, up, rollout.Unfinished(up, model.Expand, model.Migrate)))}
	case uncompleted(up):
		return []string{fmt.Sprintf("%s is not completed: see what it waits for (`theseus system upgrade status`), or end it with `theseus system upgrade complete`", name)}
	case up.Phase == model.PhaseFinished:
		return nil
	case up.Back == model.BackDone:
		return []string{fmt.Sprintf("%s was rolled back: start it again with `%s`, or delete it with `theseus system upgrade unstage`", name, report.StartCommand(p.Cluster, up.Archive))}
	case up.Phase == model.PhaseFailed:
		return []string{fmt.Sprintf("%s failed: start it again with `%s`, or delete it with `theseus system upgrade unstage`", name, report.StartCommand(p.Cluster, up.Archive))}
	case up.Phase == model.PhaseStaged && !stagedAgain(p, up) && (len(plan.Hops) == 0 || plan.Hops[0].To != version):
		return []string{fmt.Sprintf("%s is staged, but is not the first hop of this plan: unstage it with `theseus system upgrade unstage`", version)}
	}
	_, found := CheckAgainstRecords(p, up, nil, StartRequest{Options: DefaultOptions()})
	return preflight.Refusals(append(found, report.UnmetMigrations(p, up)...))
}
