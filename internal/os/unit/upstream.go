package unit

import (
	"context"
	"slices"
	"strings"
)

// stoppedBy lists the inverse of each dependency type in stopsWith.
var stoppedBy = []string{"Requires", "Requisite", "BindsTo", "PartOf", "StopPropagatedFrom"}

// WithUpstream returns the unit's state, and the units whose stop or restart also stops it, directly or through other
// units. It leaves out slices, devices and systemd's own targets, which no update restarts.
func (u Unit) WithUpstream(ctx context.Context) (own State, upstream []State, err error) {
	ctx, b, end := u.session(ctx)
	defer end()
	system, err := b.systemState(ctx)
	if err != nil {
		return own, nil, err
	}
	g := b.graph(ctx)
	names := []string{u.Name}
	for i := 0; i < len(names); i++ {
		p := g.unit(names[i])
		if i == 0 {
			own = g.state(p, system)
		} else if !slices.Contains(get[[]string](p, "Documentation"), "man:systemd.special(7)") {
			upstream = append(upstream, g.state(p, ""))
		}
		for _, name := range p.units(stoppedBy...) {
			if !slices.Contains(names, name) && !neverStops(name) {
				names = append(names, name)
			}
		}
	}
	return own, upstream, g.err
}

func neverStops(name string) bool {
	return name == "-.mount" || strings.HasSuffix(name, ".slice") || strings.HasSuffix(name, ".device")
}
