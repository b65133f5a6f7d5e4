package preflight

import (
	"strings"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/model"
)

// confinement returns a finding if migrations or hooks will run and cannot be fully confined.
func confinement(runs bool) []model.Finding {
	if !runs {
		return nil
	}
	return unconfined(child.Lacking())
}

func unconfined(missing []string) []model.Finding {
	if len(missing) == 0 {
		return nil
	}
	return []model.Finding{{Name: Confinement, Severity: model.Advice, What: "migrations and hooks are not fully confined there: " + strings.Join(missing, "; "),
		Remedy: "start the member from the systemd unit in docs/systemd, on Linux 5.14 or later with cgroup v2 and Landlock"}}
}
