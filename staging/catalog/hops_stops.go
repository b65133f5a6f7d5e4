package catalog

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

// Stop is a release of Theseus that a path must not skip, because the data needs its migrations.
type Stop struct {
	Version    string
	Migrations []string
	Converts   bool // one of them converts data, and is not only a task
}

// String names the release and its migrations.
func (s Stop) String() string {
	if len(s.Migrations) == 1 {
		return s.Version + " has the migration " + s.Migrations[0]
	}
	return s.Version + " has the migrations " + strings.Join(s.Migrations, ", ")
}

// Stops returns the required stops between two versions of Theseus, oldest first. The target is among them if it has
// migrations. Stops reads the manifests of both ends, and of the catalog's packages between them, except pre-releases.
func Stops(ctx context.Context, in *Catalog, from, to string) ([]Stop, error) {
	if !release.Older(from, to) {
		return nil, nil
	}
	var releases []staging.Facts
	unstable := map[string]bool{} // the versions that no path may use
	for _, it := range slices.Backward(in.Items()) {
		between := !manifest.Prerelease(it.Version) && release.Older(from, it.Version) && release.Older(it.Version, to)
		running := release.Same(it.Version, from)
		wanted := between || running || release.Same(it.Version, to)
		if it.Name != staging.Product || !wanted {
			continue
		}
		facts, err := in.Facts(ctx, it)
		if err != nil && running {
			continue // this package can only spare a stop
		}
		if err != nil {
			return nil, unreadable(it, err)
		}
		releases = append(releases, facts)
		unstable[it.Version] = between && it.Channel != Stable
	}
	return stopsAmong(withoutReplaced(releases, unstable), from), nil
}

// unreadable returns the error for a package whose manifest cannot be read. It keeps the kind of err.
func unreadable(it Item, err error) error {
	const format = "nothing was changed, because the migrations of %s cannot be read: %w"
	if kind := model.KindOf(err); kind != "" {
		return model.Problemf(kind, format, it.Reference(), err)
	}
	return fmt.Errorf(format, it.Reference(), err)
}

// withoutReplaced returns the releases without the unstable ones whose migrations a stable release repeats.
// Any other unstable release with migrations stays a stop, so that there is no path around it.
func withoutReplaced(releases []staging.Facts, unstable map[string]bool) (kept []staging.Facts) {
	for _, r := range releases {
		replaced := slices.ContainsFunc(releases, func(other staging.Facts) bool {
			return !unstable[other.Version] && repeats(other, r)
		})
		if !unstable[r.Version] || !replaced {
			kept = append(kept, r)
		}
	}
	return kept
}

// stopsAmong is Stops for the releases from the running version to the target, oldest first.
func stopsAmong(releases []staging.Facts, from string) []Stop {
	var running staging.Facts
	var migrating []staging.Facts
	for _, r := range releases {
		if release.Same(r.Version, from) {
			running = r
		} else if len(r.Migrations) > 0 && !repeats(running, r) {
			migrating = append(migrating, r)
		}
	}
	var stops []Stop
	for i, r := range migrating {
		if i+1 < len(migrating) && repeats(migrating[i+1], r) {
			continue // a later patch runs them
		}
		stop := Stop{Version: r.Version}
		for _, m := range r.Migrations {
			stop.Migrations = append(stop.Migrations, m.Name)
			stop.Converts = stop.Converts || m.Phase != model.Task
		}
		stops = append(stops, stop)
	}
	stops = append(stops, absentStops(releases, from)...)
	slices.SortStableFunc(stops, func(a, b Stop) int { return manifest.Compare(a.Version, b.Version) })
	return stops
}

// absentStops returns the stops that the releases name in their requirements, and that the catalog lacks.
func absentStops(releases []staging.Facts, from string) (stops []Stop) {
	for i, r := range releases {
		if r.Rules == nil {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(r.Rules.Migrations)) {
			version := r.Rules.Migrations[name]
			brought := slices.ContainsFunc(releases[:i+1], func(other staging.Facts) bool {
				return brings(other, name) && !release.Older(other.Version, version)
			})
			if release.Older(from, version) && !brought {
				stops = append(stops, Stop{Version: version, Migrations: []string{name}})
			}
		}
	}
	return stops
}

// repeats reports whether release a is of b's release line, and has all of b's migrations.
func repeats(a, b staging.Facts) bool {
	lacks := slices.ContainsFunc(b.Migrations, func(m model.Migration) bool { return !brings(a, m.Name) })
	return release.SameLine(a.Version, b.Version) && !lacks
}

func brings(r staging.Facts, name string) bool {
	return slices.ContainsFunc(r.Migrations, func(m model.Migration) bool { return m.Name == name })
}

// Barrier returns the lowest version from which an upgrade may reach a version without skipping a stop, or "".
func Barrier(stops []Stop, version string) string {
	for _, s := range slices.Backward(stops) {
		if release.Older(s.Version, version) {
			return s.Version
		}
	}
	return ""
}

// WithStops returns the items with the stops added to their version rules, so that every path includes the stops.
func WithStops(stops []Stop, items []Item) []Item {
	items = slices.Clone(items)
	for i, it := range items {
		rules, barrier := it.Release(), Barrier(stops, it.Version)
		if it.Name != staging.Product || barrier == "" || release.Older(barrier, rules.From) {
			continue
		}
		items[i].Reachable = &Reachable{From: barrier, Skips: rules.Skips}
	}
	return items
}
