package unit

import (
	"context"
	"slices"
	"strings"
	"time"

	unitfile "github.com/coreos/go-systemd/v22/unit"
)

// Mount describes the unit of a mounted directory.
type Mount struct {
	// Duty is Always if a boot pulls the unit in. Without a unit file it is Always if this boot has mounted the
	// directory in another way, as with a script.
	Duty      Duty
	FromFstab bool // systemd has made the unit from a line that /etc/fstab had at the last reload
}

// Mounts returns the units of mounted directories that /etc/fstab does not mount at boot, by directory.
func Mounts(ctx context.Context, dirs []string) (map[string]Mount, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	g := b.graph(ctx)
	all := map[string]Mount{}
	for _, dir := range dirs {
		p := g.unit(unitfile.UnitNamePathEscape(dir) + ".mount")
		all[dir] = Mount{Duty: g.mountDuty(p), FromFstab: p.text("SourcePath") == "/etc/fstab"}
	}
	return all, g.err
}

func (g *graph) mountDuty(p properties) Duty {
	if p.text("SourcePath") == "/etc/fstab" {
		// These dependencies stem from a line that has got noauto since the last reload.
		for _, kind := range pullsIn {
			p[kind] = slices.DeleteFunc(p.units(kind), func(name string) bool { return strings.HasSuffix(name, "-fs.target") })
		}
	}
	isJob := func(name string) bool { return name != p.name() && g.ends(g.unit(name)) }
	switch {
	case p.flag("Transient"):
		return Optional
	case p.text("FragmentPath") == "" && g.mountedDuringBoot(p):
		return Always
	case p.text("FragmentPath") == "":
		return Optional
	case g.pulledBy(p, isJob) && !g.startsAtBoot(p): // the job's next run mounts it again
		return Job
	}
	return g.duty(p)
}

func (g *graph) mountedDuringBoot(p properties) bool {
	const entered = "ActiveEnterTimestampMonotonic"
	boot := g.unit("multi-user.target")
	if !boot.active() {
		return true
	}
	return p.active() && get[uint64](p, entered) <= get[uint64](boot, entered)
}
