package patch

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/host/unit"
	"github.com/theseusd/theseus/model"
)

// A maintainer script may stop a service and leave its start to a socket. A broken update would then show only
// at the next connection. So a patch starts such a service again, if it ran before the installation.

func awakeFile(p system.Patch) string { return p.Dir + "/awake.json" }

// installAndWake is system.Patch.Install, followed by those starts.
func installAndWake(ctx context.Context, p system.Patch, c system.Config, changes []model.PackageChange) (system.Progress, error) {
	file := awakeFile(p)
	if !p.Begun() {
		names, err := unit.Awake(ctx)
		if err != nil {
			return system.Progress{}, err
		}
		if err := disk.WriteJSON(file, slices.DeleteFunc(names, c.Ignores)); err != nil {
			return system.Progress{}, err
		}
	}
	progress, err := p.Install(ctx, c, changes)
	if err != nil || !progress.Done || progress.Failure != "" {
		return progress, err
	}
	names, err := disk.ReadOptional[[]string](file)
	for _, name := range names {
		if err := (unit.Unit{Name: name, Timeout: time.Minute}).Wake(ctx); err != nil {
			progress.Failure = err.Error()
		}
	}
	return progress, err
}
