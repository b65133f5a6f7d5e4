package unit

import (
	"context"
	"slices"
	"strings"
)

// stoppedBy lists the inverse of each dependency type in stopsWith.
var stoppedBy = []string{"Requires", "Requisite", "BindsTo", "PartOf", "StopPropagatedFrom"}

// Upstream returns the units whose stop or restart also stops this one, directly or through other units. It leaves
// out slices, devices and systemd's own targets, which no update restarts.
func (u Unit) Upstream(ctx context.Context) (all []State, err error) {
	ctx, b, end := u.session(ctx)
	defer end()
	names := []string{u.Name}
	for i := 0; i < len(names); i++ {
		p, err := b.properties(ctx, names[i])
		if err != nil {
			return nil, err
		}
		if i > 0 && !slices.Contains(get[[]string](p, "Documentation"), "man:systemd.special(7)") {
			all = append(all, p.state(""))
		}
		for _, name := range p.units(stoppedBy...) {
			if !slices.Contains(names, name) && !strings.HasSuffix(name, ".slice") && !strings.HasSuffix(name, ".device") {
				names = append(names, name)
			}
		}
	}
	return all, nil
}
