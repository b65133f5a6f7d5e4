package instance

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/unit"
)

// Present implements host.Host. A service without a unit counts as present if all its files are installed.
func Present(ctx context.Context, l records.Local, at host.Place) string {
	root := l.Root
	if at.Unit == "" || root != "" {
		if len(at.Paths) == 0 || slices.ContainsFunc(at.Paths, func(path string) bool { return !disk.Exists(root + path) }) {
			return ""
		}
		return "has " + strings.Join(at.Paths, ", ")
	}
	now, err := unit.Unit{Name: at.Unit, Timeout: records.SystemdLimit}.State(ctx)
	if err != nil { // without a bus daemon only root can ask systemd
		wanted, _ := filepath.Glob("/etc/systemd/system/*.wants/" + at.Unit)
		now = unit.State{Active: disk.Exists("/run/systemd/units/invocation:" + at.Unit), Enabled: len(wanted) > 0}
	}
	switch {
	case now.Active:
		return "runs " + at.Unit
	case now.Enabled:
		return "has enabled " + at.Unit + ", which is not active,"
	}
	adopted := func(file string) bool {
		return slices.ContainsFunc(at.Paths, func(path string) bool { return tree.Within(file, path) })
	}
	if other, _ := unit.Starting(ctx, adopted); other != "" { // an error means that systemd is unreachable, as above
		return "runs its files as " + other
	}
	return ""
}
