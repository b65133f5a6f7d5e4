package instance

import (
	"context"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model/manifest"
)

// DrainWarnings says why a recipe's drain cannot take this host out of its balancer.
func (r Runner) DrainWarnings(ctx context.Context, m manifest.Service) []string {
	name := recipe.Of(m)
	call := recipe.Call + name + " "
	if !recipe.SteersBalancer(name) || m.Commands[manifest.Drain] != call+string(manifest.Drain) {
		return nil
	}
	m.Commands = map[manifest.Command]string{manifest.Healthy: call + recipe.DrainLimits}
	o := r.Run(ctx, m, manifest.Healthy)
	if o.Failure != "" {
		return []string{"it is unknown whether the drain reaches the balancer: " + o.Failure}
	}
	return strings.FieldsFunc(r.show(ctx, m, o.Stdout), func(c rune) bool { return c == '\n' })
}
