package instance

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model/manifest"
)

// TryClients implements host.Host.
func TryClients(ctx context.Context, l records.Local, name string, checks manifest.CheckSelection) (manifest.CheckReport, error) {
	s := l.Service(name)
	v, err := s.View()
	if err != nil {
		return manifest.CheckReport{}, err
	}
	r, err := NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return manifest.CheckReport{}, err
	}
	report := r.TryClients(ctx, v.Current.Manifest, checks)
	if errors.Is(ctx.Err(), context.Canceled) {
		return report, ctx.Err()
	}
	return report, nil
}

// TryClients runs the client checks of a manifest's recipe. No manifest names that command, so earlier registrations have it too.
func (r Runner) TryClients(ctx context.Context, m manifest.Service, checks manifest.CheckSelection) (report manifest.CheckReport) {
	name := recipe.Of(m)
	if name == "" {
		return report
	}
	env, err := r.environment(ctx, m)
	if err != nil {
		return manifest.CheckReport{Unknown: err.Error()}
	}
	selection, _ := json.Marshal(checks) // it has only strings
	o := RunCommand(ctx, m, shell.Command{
		Name:        "the recipe",
		Line:        recipe.Call + name + " " + manifest.CheckCommand,
		Env:         append(env, manifest.CheckSelectionKey+"="+string(selection)),
		User:        r.user,
		Timeout:     4 * m.ProbeLimit(),
		StdoutLimit: 1 << 20,
	})
	if o.Failure != "" {
		return manifest.CheckReport{Unknown: o.Failure}
	}
	if err := json.Unmarshal([]byte(o.Stdout), &report.Checks); err != nil {
		return manifest.CheckReport{Unknown: "the recipe prints no list of checks: install the program theseus of this release"}
	}
	for i, c := range report.Checks {
		report.Checks[i].Detail = r.show(ctx, m, c.Detail)
	}
	return report
}
