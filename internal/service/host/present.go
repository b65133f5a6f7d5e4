package host

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
)

// Present implements Host. A service without a unit counts as present if all its files are installed.
func (l Local) Present(ctx context.Context, at Place) string {
	root := l.config.Root
	if at.Unit == "" || root != "" {
		if len(at.Paths) == 0 || slices.ContainsFunc(at.Paths, func(path string) bool { return !exists(root + path) }) {
			return ""
		}
		return "has " + strings.Join(at.Paths, ", ")
	}
	now, err := unit.Unit{Name: at.Unit, Timeout: systemdLimit}.State(ctx)
	if err != nil { // without a bus daemon only root can ask systemd
		wanted, _ := filepath.Glob("/etc/systemd/system/*.wants/" + at.Unit)
		now = unit.State{Active: exists("/run/systemd/units/invocation:" + at.Unit), Enabled: len(wanted) > 0}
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
